#include "services/streams/leader/feed_watch.h"

#include "services/streams/source/outside.h"

namespace asterism::streams {

std::vector<FeedWork> FeedWatch::offer(const Schema& schema, const AllProgress& progress, uint64_t version) {
  // Another leader may have taken later rows than those which wait here.
  if (std::exchange(version_, version) != version) followers_.clear();

  std::map<Name, std::vector<FeedFollower::Reader>> wanted;
  for (const Entry* view : views_of(schema, flow_)) {
    const StoreId store = view->definition.store();
    if (progress.contains(store) && !progress.at(store).failure().empty()) continue;
    for (size_t input = 0; input < view->relation->plan->inputs.size(); ++input) {
      const std::shared_ptr<const Entry>& source = schema.entries.at(view->relation->plan->inputs[input].relation);
      if (!source->reads_outside()) continue;
      wanted[{view->relation->owner, source->definition.source().SerializeAsString()}].push_back(
          {.of = {.view = view->relation->id, .store = store, .input = input},
           .view = schema.entries.at(view->relation->id),
           .source = source});
    }
  }
  // A new reader needs a whole pass, and may need other columns.
  std::erase_if(followers_, [&](const auto& each) {
    const auto is_served = [&](const FeedFollower::Reader& reader) {
      return each.second.find(reader.of.store, reader.of.input);
    };
    return !wanted.contains(each.first) || !std::ranges::all_of(wanted.at(each.first), is_served);
  });

  std::vector<FeedWork> work;
  offered_.clear();
  by_view_.clear();
  for (const auto& [name, readers] : wanted) {
    FeedFollower& follower = followers_.try_emplace(name, flows_, flow_, readers, wake_).first->second;
    follower.note_progress(progress);
    for (const FeedFollower::Reader& reader : readers) by_view_.emplace(reader.of.store, &follower);
    if (!follower.work()) continue;
    work.push_back(*follower.work());
    offered_.push_back(&follower);
  }
  return work;
}

void FeedWatch::advance(const std::vector<std::optional<FeedPlace>>& places) {
  for (size_t i = 0; i < places.size(); ++i) offered_.at(i)->advance(places[i]);
}

void FeedWatch::note_step(uint64_t base_version) {
  if (version_ == base_version) ++version_;
}

std::set<StoreId> FeedWatch::awaiting_pass() const {
  std::set<StoreId> views;
  for (const auto& [view, follower] : by_view_)
    if (follower->awaits_pass(view)) views.insert(view);
  return views;
}

void FeedWatch::want_pass(const proto::Request::Report::Pass& pass) {
  for (auto [each, end] = by_view_.equal_range(pass.store()); each != end; ++each) {
    const FeedFollower::Reader* reader = each->second->find(pass.store(), pass.input());
    if (reader != nullptr && reader->of.fault.empty() && reader->progress.passes_begun() < pass.number())
      each->second->want_pass();
  }
}

std::string FeedWatch::problem(StoreId view) const {
  for (auto [each, end] = by_view_.equal_range(view); each != end; ++each)
    if (!each->second->problem().empty()) return each->second->problem();
  return {};
}

std::string FeedWatch::warning(const Entry& view) const {
  const StoreId store = view.definition.store();
  const std::vector<Input>& inputs = view.relation->plan->inputs;
  std::map<RelationId, Origins> origins;
  for (auto [each, end] = by_view_.equal_range(store); each != end; ++each) {
    for (size_t input = 0; input < inputs.size(); ++input) {
      const FeedFollower::Reader* reader = each->second->find(store, input);
      if (reader == nullptr) continue;
      if (!reader->warning.empty()) return reader->warning;
      if (reader->origins) origins[inputs[input].relation] = *reader->origins;
    }
  }
  const SqlStatus checked = check_comparisons(*flows_.catalog.schema(), *view.relation, origins);
  return checked ? "" : checked.error().message;
}

}  // namespace asterism::streams
