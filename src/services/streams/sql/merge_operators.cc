// Merges adjacent maps and unions, and drops what nothing reads.
#include "services/streams/sql/optimizer.h"

namespace asterism::streams::sql {

namespace {

/// False if `reader` would compute an output of `source` twice, or would grow too much.
bool can_merge(Operator& reader, const op::Map& source, Budget& budget) {
  std::vector<bool> is_used(source.outputs.size());
  const auto is_computed_again = [&](uint32_t place) {
    const bool was_used = is_used[place];
    is_used[place] = true;
    return was_used && !source.outputs[place].arguments.empty();
  };
  size_t growth = 0;
  for (const Expression* expression : expressions_of(reader)) {
    if (any_column(*expression, is_computed_again)) return false;
    const std::optional<size_t> added = growth_by(*expression, source.outputs);
    if (!added) return false;
    growth += *added;
  }
  budget.spend(growth);
  return growth == 0 || !budget.is_exhausted();
}

void merge_maps(Operator& reader, op::Map& source, Budget& budget) {
  for (Expression* expression : expressions_of(reader)) {
    substitute(*expression, source.outputs);
    fold(*expression, budget);
  }
  auto& map = std::get<op::Map>(reader.does);
  for (Expression& condition : map.conditions) split_conjuncts(std::move(condition), source.conditions);
  map.conditions = std::move(source.conditions);
  map.from = source.from;
}

void merge_unions(op::Union& reader, const Plan& plan, const std::vector<uint32_t>& readers) {
  for (const uint32_t branch : std::exchange(reader.from, {})) {
    const auto* inner = std::get_if<op::Union>(&plan.operators[branch].does);
    if (inner != nullptr && readers[branch] == 1)
      reader.from.insert(reader.from.end(), inner->from.begin(), inner->from.end());
    else
      reader.from.push_back(branch);
  }
}

Plan without_unread(Plan plan, uint32_t root) {
  const std::vector<uint32_t> readers = count_readers(plan, root);
  std::vector<uint32_t> places(readers.size());
  Plan result;
  for (uint32_t at = 0; at <= root; ++at) {
    if (readers[at] == 0) continue;
    Operator& current = plan.operators[at];
    for (uint32_t* source : source_fields(current)) *source = places[*source];
    if (auto* scan = std::get_if<op::Scan>(&current.does)) {
      result.inputs.push_back(std::move(plan.inputs[scan->input]));
      scan->input = static_cast<uint32_t>(result.inputs.size() - 1);
    }
    places[at] = static_cast<uint32_t>(result.operators.size());
    result.operators.push_back(std::move(current));
  }
  return result;
}

}  // namespace

Plan merge_operators(Plan plan, Budget& budget) {
  std::vector<uint32_t> readers = count_readers(plan, static_cast<uint32_t>(plan.operators.size() - 1));
  // A map that changes nothing is replaced by its source.
  std::vector<uint32_t> replacement = places_from(0, readers.size());
  for (uint32_t at = 0; at < readers.size(); ++at) {
    if (readers[at] == 0) continue;
    Operator& current = plan.operators[at];
    for (uint32_t* source : source_fields(current)) *source = replacement[*source];
    if (auto* all = std::get_if<op::Union>(&current.does)) merge_unions(*all, plan, readers);
    auto* map = std::get_if<op::Map>(&current.does);
    if (map == nullptr) continue;

    auto* source = std::get_if<op::Map>(&plan.operators[map->from].does);
    if (source != nullptr && readers[map->from] == 1 && can_merge(current, *source, budget))
      merge_maps(current, *source, budget);
    if (map->conditions.empty() && map->outputs == columns_at(plan.operators[map->from].types)) {
      replacement[at] = map->from;
      readers[map->from] += readers[at] - 1;
    }
  }
  return without_unread(std::move(plan), replacement.back());
}

}  // namespace asterism::streams::sql
