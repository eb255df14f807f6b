#include "services/streams/leader/feed_watch.h"

#include "services/streams/source/outside.h"

namespace asterism::streams {

/// A node that has just started may not know yet of the level at which another one has stored this.
static bool has_log(const AllProgress& progress, const FeedReader& reader) {
  const auto found = progress.find(reader.store);
  return found != progress.end() && std::cmp_less(reader.input, found->second.inputs_size()) &&
         found->second.inputs(static_cast<int>(reader.input)).has_log();
}

std::vector<FeedWork> FeedWatch::offer(const Schema& schema, const AllProgress& progress, uint64_t version) {
  // Another leader may have taken later rows than those which wait here.
  if (std::exchange(version_, version) != version) {
    followers_.clear();
    logs_.clear();
  }

  ChangeLogs* const logs = change_logs_of(flows_.context);
  std::map<Name, std::vector<FollowedInput>> wanted;
  std::map<std::string, std::vector<FollowedInput>> logged;
  for (const Entry* view : views_of(schema, flow_)) {
    const StoreId store = view->definition.store();
    const auto stored = progress.find(store);
    if (stored != progress.end() && (!stored->second.failure().empty() || stored->second.has_clearing_from())) continue;
    for (size_t input = 0; input < view->relation->plan->inputs.size(); ++input) {
      const std::shared_ptr<const Entry>& source = schema.entries.at(view->relation->plan->inputs[input].relation);
      if (!source->reads_outside()) continue;
      const proto::Source& read = source->definition.source();
      const FollowedInput followed{.of = {.view = view->relation->id, .store = store, .input = input},
                                   .view = schema.entries.at(view->relation->id),
                                   .source = source};
      if (source->reads_log() && logs != nullptr)
        logged[read.outside().place()].push_back(followed);
      else if (!has_log(progress, followed.of) && !source->reads_changes())
        wanted[{view->relation->owner, read.SerializeAsString()}].push_back(followed);
    }
  }
  // A new reader needs a whole pass, and may need other columns.
  std::erase_if(followers_, [&](const auto& each) {
    const auto is_served = [&](const FollowedInput& input) {
      const FollowedInput* served = each.second.find(input.of.store, input.of.input);
      return served != nullptr && served->is_same(input);
    };
    return !wanted.contains(each.first) || !std::ranges::all_of(wanted.at(each.first), is_served);
  });
  std::erase_if(logs_, [&](const auto& each) { return !logged.contains(each.first); });

  std::vector<FeedWork> work;
  offered_.clear();
  by_view_.clear();
  const auto add = [&](Follower& follower, const std::vector<FollowedInput>& inputs) {
    for (const FollowedInput& input : inputs) by_view_.emplace(input.of.store, &follower);
    if (!follower.work()) return;
    work.push_back(*follower.work());
    offered_.push_back(&follower);
  };
  for (const auto& [name, inputs] : wanted) {
    FeedFollower& follower = followers_.try_emplace(name, flows_, flow_, inputs, wake_).first->second;
    follower.note_progress(progress);
    add(follower, inputs);
  }
  for (const auto& [database, inputs] : logged) {
    LogFollower& follower = logs_.try_emplace(database, flows_, flow_, *logs, database, wake_).first->second;
    follower.serve(inputs, progress);
    add(follower, inputs);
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

std::set<StoreId> FeedWatch::following() const {
  std::set<StoreId> views, others;
  for (const auto& [view, follower] : by_view_) {
    const auto* of_keys = dynamic_cast<const FeedFollower*>(follower);
    const bool follows = of_keys != nullptr ? of_keys->is_following(view) : !follower->awaits_pass(view);
    (follows ? views : others).insert(view);
  }
  for (const StoreId view : others) views.erase(view);
  return views;
}

void FeedWatch::want_pass(const proto::Request::Report::Pass& pass) {
  for (auto [each, end] = by_view_.equal_range(pass.store()); each != end; ++each)
    if (each->second->find(pass.store(), pass.input()) != nullptr) each->second->want_pass(pass);
}

std::string FeedWatch::problem(StoreId view) const {
  for (auto [each, end] = by_view_.equal_range(view); each != end; ++each)
    if (std::string found = each->second->problem(view); !found.empty()) return found;
  return {};
}

std::string FeedWatch::warning(const Entry& view) const {
  const StoreId store = view.definition.store();
  const std::vector<Input>& inputs = view.relation->plan->inputs;
  std::map<RelationId, Origins> origins;
  for (auto [each, end] = by_view_.equal_range(store); each != end; ++each) {
    for (size_t input = 0; input < inputs.size(); ++input) {
      const FollowedInput* reader = each->second->find(store, input);
      if (reader == nullptr) continue;
      if (!reader->warning.empty()) return reader->warning;
      if (reader->origins) origins[inputs[input].relation] = *reader->origins;
    }
  }
  const SqlStatus checked = check_comparisons(*flows_.catalog.schema(), *view.relation, origins);
  return checked ? "" : checked.error().message;
}

}  // namespace asterism::streams
