#include "services/files/upkeep/trash_emptier.h"
#include "engine/base/calendar.h"
#include "services/files/settings.h"

#include <algorithm>
#include <utility>

namespace asterism {

namespace {

/// As Hadoop's clients name and expect it: yyMMddHHmmss.
std::string checkpoint_name(WallTime time) { return format_utc("%y%m%d%H%M%S", time); }

/// Users may keep other things beside them.
bool is_checkpoint(const std::string& name) {
  constexpr size_t least_digits = 10;  // some have no seconds
  return name.size() >= least_digits && name.find_first_not_of("0123456789-") == std::string::npos;
}

}  // namespace

void TrashEmptier::report(MetricsPage& page) const {
  page.counter("asterism_files_trash_checkpoints_removed_total",
               "Checkpoints that this node has removed from users' trash.", removed_checkpoints_.total());
}

Task<void> TrashEmptier::tend() {
  if (trash_time(context_.settings) == 0min || !context_.clock.is_trusted()) co_return;
  const int64_t period =
      context_.clock.wall_now().us / (std::min<Duration>(trash_time(context_.settings), checkpoint_every) / 1us);
  if (std::exchange(period_, period).value_or(period) == period) co_return;
  std::string after;
  for (bool more = true; more;) {
    const NamesMachine* machine = names_.led();
    if (machine == nullptr) co_return;
    const Names::Caller root{.user = "root", .groups = {}, .administrator = true, .now = {}};
    const auto homes = machine->names().list(root, "/user", after, Names::page_entries_max);
    if (!homes) co_return;
    more = homes->more;
    if (more) after = homes->entries.back().first;
    std::vector<std::string> found;
    for (const auto& [name, home] : homes->entries)
      if (machine->names().find(root, "/user/" + name + "/.Trash")) found.push_back("/user/" + name + "/.Trash");
    for (const std::string& trash : found) co_await tend(trash);
  }
}

Task<void> TrashEmptier::tend(std::string trash) {
  const WallTime now = context_.clock.wall_now();
  NamesClient::Question question;
  question.set_path(trash);
  question.mutable_list()->set_max(Names::page_entries_max);  // the oldest ones come first
  const auto found = co_await names_.ask(administrator, std::move(question));
  if (!found) co_return;
  for (const auto& checkpoint : found->entries()) {
    if (!is_checkpoint(checkpoint.name()) || checkpoint.changed_us() + trash_time(context_.settings) / 1us > now.us)
      continue;
    NamesClient::Step step;
    step.set_path(trash + "/" + checkpoint.name());
    step.mutable_remove()->set_recursive(true);
    if (!co_await names_.take(administrator, std::move(step))) continue;
    removed_checkpoints_.add(1, context_.log, context_.executor.now(), [&] {
      return fmt::format("{:?} was removed: it had been in the trash for trash_minutes",
                         trash + "/" + checkpoint.name());
    });
  }
  // Where there is none, nothing happens.
  NamesClient::Step step;
  step.set_path(trash + "/Current");
  step.mutable_rename()->set_to(trash + "/" + checkpoint_name(now));
  (void)co_await names_.take(administrator, std::move(step));
}

}  // namespace asterism
