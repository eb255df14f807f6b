// Computes equal parts of a plan once.
#include <map>

#include "engine/base/assert.h"
#include "services/streams/dataflow/graph.h"
#include "services/streams/sql/optimizer.h"

namespace asterism::streams::sql {

namespace {

/// An operator is compared with so many others that have its sources, so the pass takes linear time.
constexpr size_t compared_operators_max = 16;

/// Comparing such rows takes longer than yielding them twice, and a cancellation could not stop it.
bool has_many_rows(const Operator& checked) {
  constexpr size_t compared_rows_max = 10'000;
  const auto* values = std::get_if<op::Values>(&checked.does);
  return values != nullptr && values->rows.size() > compared_rows_max;
}

/// Tells apart what == does not: constants that are equal but print differently, such as 1.0 and 1.00.
Bytes spelling_of(Operator spelled) {
  if (auto* values = std::get_if<op::Values>(&spelled.does)) values->series = {};
  Plan alone;
  alone.operators.push_back(std::move(spelled));
  return encode_plan(alone);
}

}  // namespace

Plan share_operators(Plan plan) {
  std::vector<Operator> kept;
  std::vector<uint32_t> places;  // in `kept`, by the place in the plan
  std::map<std::vector<uint32_t>, std::vector<uint32_t>> by_sources;
  for (Operator& current : plan.operators) {
    for (uint32_t* source : source_fields(current)) *source = places[*source];
    std::vector<uint32_t>& peers = by_sources[sources_of(current)];
    const auto equal = std::ranges::find_if(peers, [&](uint32_t peer) {
      return !has_many_rows(current) && kept[peer] == current && spelling_of(kept[peer]) == spelling_of(current);
    });
    if (equal != peers.end()) {
      places.push_back(*equal);
      continue;
    }
    places.push_back(static_cast<uint32_t>(kept.size()));
    kept.push_back(std::move(current));
    if (peers.size() < compared_operators_max) peers.push_back(places.back());
  }
  ASSERT(places.back() + 1 == kept.size());  // the root reads all others, so it equals none
  plan.operators = std::move(kept);
  return plan;
}

}  // namespace asterism::streams::sql
