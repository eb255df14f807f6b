#include "cli/backup/backup_restore.h"

#include <boost/json.hpp>
#include <ranges>

#include "engine/base/hash.h"
#include "front/command/ask_nodes.h"
#include "front/command/output.h"
#include "front/http/json_members.h"
#include "front/service/services.h"

namespace asterism {

namespace {

/// A session that gets no bytes for so long gets an empty request: it must not expire, and the bar must move.
constexpr Duration restore_keep_alive = 500ms;
/// These go on with what an interrupted restore has left, and keep what clients have written since.
constexpr std::string_view completing_services[] = {"users", "tables", "log", "queues", "streams"};

/// The rows of the node's own service are merged by the command.
bool is_restored_by_command(const std::string& service) {
  return std::ranges::any_of(all_services(),
                             [&](const ServiceDescriptor& each) { return each.required && each.name == service; });
}

/// Each service's parts keep their order.
void move_to_end(const std::vector<std::string>& services, std::vector<const BackupManifest::Part*>& parts) {
  for (const std::string& service : services) {
    const auto is_its = [&](const BackupManifest::Part* part) { return part->service == service; };
    const auto first = std::ranges::find_if(parts, is_its);
    std::rotate(first, std::find_if_not(first, parts.end(), is_its), parts.end());
  }
}

RestoreProgress progress_in(boost::json::object recorded) {
  return {.choice = {.number = static_cast<uint32_t>(integer_member(recorded, "backup")),
                     .service = exact_text_member(recorded, "chosen_service"),
                     .item = exact_text_member(recorded, "chosen_item"),
                     .new_item = exact_text_member(recorded, "new_item"),
                     .replace = recorded["replace"] == true},
          .taken_us = integer_member(recorded, "taken_us"),
          .folder = exact_text_member(recorded, "folder"),
          .replicas = static_cast<uint32_t>(integer_member(recorded, "replicas")),
          .finished = strings_member(recorded, "finished"),
          .service = exact_text_member(recorded, "service"),
          .finished_parts = static_cast<uint32_t>(integer_member(recorded, "finished_parts"))};
}

}  // namespace

std::string RestoreProgress::id() const {
  const std::string renamed = choice.new_item.empty() ? "" : '\0' + choice.new_item;
  return fmt::format("{:016x}", xxh3(fmt::format("{}/{}/{}{}", taken_us, choice.service, choice.item, renamed)));
}

std::string RestoreProgress::scope() const {
  if (choice.service.empty()) return "";
  const std::string& item = choice.new_item.empty() ? choice.item : choice.new_item;
  const bool needs_slash = !item.empty() && !item.ends_with('/');
  return choice.service + "/" + item + (needs_slash ? "/" : "");
}

boost::json::object RestoreProgress::to_json() const {
  return {{"backup", choice.number},    {"chosen_service", choice.service},
          {"chosen_item", choice.item}, {"replace", choice.replace},
          {"taken_us", taken_us},       {"folder", folder},
          {"replicas", replicas},       {"finished", boost::json::value_from(finished)},
          {"service", service},         {"finished_parts", finished_parts},
          {"new_item", choice.new_item}};
}

Task<Result<std::vector<RestoreProgress>>> find_open_restores(BackupClient& client) {
  CO_TRY(boost::json::object cluster, co_await client.connect());
  std::vector<RestoreProgress> found;
  if (const boost::json::object* restores = cluster["restores"].if_object())
    for (const auto& [id, recorded] : *restores)
      if (recorded.is_object()) found.push_back(progress_in(recorded.get_object()));
  co_return found;
}

Task<Status> end_restore(BackupClient& client, std::string id, RestoreEnd end, std::string attempt) {
  CO_TRY(BackupMessage opened,
         co_await client.call(
             {{"do", "end"}, {"restore", id}, {"attempt", attempt}, {"abandons", end == RestoreEnd::abandoned}}));
  opened.head["do"] = "write";
  opened.head["last"] = true;
  while (true) {
    CO_TRY(BackupMessage answer, co_await client.call(opened.head));
    if (answer.head["ended"] == true) co_return Status();
  }
}

Status BackupRestore::read_manifest() {
  TRY(const std::vector<uint32_t> numbers, folder_.numbers());
  if (numbers.empty()) return fail(ErrorCode::not_found, "no backup into {} has ended", folder_.path());
  TRY(manifest_, folder_.read_manifest(choice_.number != 0 ? choice_.number : numbers.back()));
  if (choice_.number == 0 && !manifest_.lacking.empty())
    return fail(ErrorCode::invalid_argument,
                "the newest backup is incomplete ({}): --backup {} restores it as it is, and asterism backup {} --list "
                "shows the others",
                manifest_.lacking.front(), manifest_.number, folder_.path());
  for (const std::string& what : manifest_.lacking) notes_.push_back("not in the backup: " + what);
  return {};
}

/// In the order of restoring.
Result<std::vector<const BackupManifest::Part*>> BackupRestore::choose_parts(
    const std::vector<std::string>& services) const {
  const auto is_known = [&](const std::string& service) { return std::ranges::count(services, service) > 0; };
  if (!choice_.service.empty() && !is_known(choice_.service))
    return fail(ErrorCode::invalid_argument, "the cluster restores no service {}: choose among {}{}", choice_.service,
                fmt::join(services, ", "), lacking_services_hint());
  std::vector<const Part*> chosen;
  for (const Part& part : std::views::reverse(manifest_.parts)) {
    if (!choice_.service.empty() && part.service != choice_.service) continue;
    if (!is_known(part.service))
      return fail(ErrorCode::unsupported,
                  "the cluster lacks the service {}: upgrade it, or restore each of {} with --service{}", part.service,
                  fmt::join(services, ", "), lacking_services_hint());
    chosen.push_back(&part);
  }
  return chosen;
}

bool BackupRestore::is_chosen(std::string_view item) const {
  const std::string& wanted = choice_.item;
  if (!item.starts_with(wanted)) return false;
  return wanted.empty() || item.size() == wanted.size() || item[wanted.size()] == '/';
}

std::string BackupRestore::restored_name(std::string_view chosen_item) const {
  if (choice_.new_item.empty()) return std::string(chosen_item);
  return choice_.new_item + std::string(chosen_item.substr(choice_.item.size()));
}

/// What an interrupted command has written of a service is in the way, unless the service can complete it.
bool BackupRestore::replaces(const std::string& service) const {
  return choice_.replace || (service == interrupted_service_ && !std::ranges::count(completing_services, service));
}

Task<Status> BackupRestore::run(RestoreRows restore_rows) {
  CO_TRY_STATUS(read_manifest());
  CO_TRY(const boost::json::object cluster, co_await client_.connect());
  CO_TRY(std::vector<const Part*> parts, choose_parts(strings_member(cluster, "services")));
  for (const Part* part : parts)
    if (restored_.empty() || restored_.back() != part->service) restored_.push_back(part->service);
  std::erase_if(parts, [&](const Part* part) { return std::ranges::count(progress_.finished, part->service) > 0; });
  CO_TRY_STATUS(co_await check(parts, restore_rows));

  // Of a schema nothing can rest, and it must never be resumed by replacing.
  if (!choice_.only_missing) CO_TRY_STATUS(co_await begin());
  has_begun_ = true;
  if (is_recorded_) move_to_end(strings_member(cluster, "last"), parts);
  CO_TRY_STATUS(co_await restore_services(std::move(parts), restore_rows));
  bar_.clear();
  if (!is_recorded_) co_return Status();
  CO_TRY_STATUS(co_await note_service(""));
  co_return co_await end_restore(client_, progress_.id(), RestoreEnd::completed, attempt_);
}

Task<Status> BackupRestore::check(std::vector<const Part*> parts, const RestoreRows& restore_rows) {
  for (const Part* part : parts) chosen_bytes_ += part->bytes;
  for (const Part* part : parts) CO_TRY_STATUS(co_await send_part({.part = *part, .checks = true}));
  const bool is_in_bucket = choice_.item.starts_with("/buckets/") && std::ranges::count(choice_.item, '/') > 2;
  if (!has_chosen_item_ && !choice_.service.empty() && !resumes_)
    co_return fail(ErrorCode::not_found, "backup {} holds nothing of {}{}", manifest_.number,
                   choice_.item.empty() ? "the service " + choice_.service : choice_.item,
                   is_in_bucket ? ", unless that is in a flat bucket, which is restored only whole" : "");
  std::erase_if(parts, [](const Part* part) { return !is_restored_by_command(part->service); });
  if (parts.empty()) co_return Status();
  co_return co_await restore_rows(std::move(parts), true);
}

Task<Status> BackupRestore::begin() {
  progress_.choice.number = manifest_.number;
  progress_.taken_us = manifest_.taken_us;
  const std::string& path = folder_.path();
  progress_.folder = is_bucket_url(path) ? path : absolute_path(path).value_or(path);
  CO_TRY(BackupMessage answer, co_await client_.call({{"do", "begin"},
                                                      {"restore", progress_.id()},
                                                      {"progress", progress_.to_json()},
                                                      {"scope", progress_.scope()}}));
  is_recorded_ = true;
  attempt_ = exact_text_member(answer.head, "attempt");
  co_return Status();
}

Task<Status> BackupRestore::keep_claim() {
  while (!attempt_.empty() && core_.executor().now() >= lease_end_) {
    const Instant asked_at = core_.executor().now();
    CO_TRY(const BackupMessage answer,
           co_await client_.call({{"do", "claimed"}, {"restore", progress_.id()}, {"attempt", attempt_}}));
    if (const std::string lost = text_member(answer.head, "lost"); !lost.empty())
      co_return fail(ErrorCode::invalid_argument, "{}", lost);
    lease_end_ = std::max(lease_end_, asked_at + restore_claim_lease);
  }
  co_return Status();
}

/// Records the services that are finished, and the one that begins.
Task<Status> BackupRestore::note_service(std::string service) {
  if (std::exchange(progress_.service, service) != service) progress_.finished_parts = 0;
  CO_TRY_STATUS(co_await client_.call(
      {{"do", "advance"}, {"restore", progress_.id()}, {"attempt", attempt_}, {"progress", progress_.to_json()}}));
  co_return Status();
}

Task<Status> BackupRestore::restore_services(std::vector<const Part*> parts, const RestoreRows& restore_rows) {
  passed_bytes_ = 0;
  for (auto first = parts.begin(); first != parts.end();) {
    const std::string& service = (*first)->service;
    const auto end = std::find_if(first, parts.end(), [&](const Part* part) { return part->service != service; });
    if (is_recorded_) CO_TRY_STATUS(co_await note_service(service));
    CO_TRY_STATUS(co_await restore_service({first, end}, restore_rows));
    progress_.finished.push_back(service);
    first = end;
  }
  co_return Status();
}

Task<Status> BackupRestore::restore_service(std::vector<const Part*> parts, const RestoreRows& restore_rows) {
  if (!is_restored_by_command(parts.front()->service)) {
    const size_t skipped = parts.front()->service == interrupted_service_ ? progress_.finished_parts : 0;
    for (const Part* part : parts | std::views::drop(skipped)) {
      CO_TRY_STATUS(co_await send_part({.part = *part, .has_content = true}));
      ++progress_.finished_parts;
      if (is_recorded_) CO_TRY_STATUS(co_await note_service(part->service));
    }
    co_return Status();
  }
  for (const Part* part : parts) {
    if (replaces(part->service))
      CO_TRY_STATUS(co_await send_part({.part = *part}));
    else
      passed_bytes_ += part->bytes;
  }
  bar_.clear();
  co_return co_await restore_rows(std::move(parts), false);
}

/// Reads the whole part, which verifies it, also where the service needs none of it.
Task<Status> BackupRestore::send_part(Transfer transfer) {
  const Part& part = transfer.part;
  const bool may_exist = choice_.replace || choice_.only_missing || part.service == interrupted_service_;
  // Not all buckets can be replaced, and not all Iceberg tables.
  const bool checks_kinds = choice_.replace && (part.service == "files" || part.service == "streams") && !resumes_;
  transfer.has_ended = transfer.checks && may_exist && !checks_kinds;
  if (!transfer.has_ended) {
    CO_TRY(BackupMessage opened,
           co_await client_.call({{"do", transfer.checks ? "check" : "restore"},
                                  {"service", part.service},
                                  {"part", part.name},
                                  {"home", part.home},
                                  {"replace", replaces(part.service)},
                                  {"renamed", !choice_.new_item.empty()},
                                  {"backup", manifest_.number},
                                  {"item", choice_.new_item.empty() ? choice_.item : choice_.new_item},
                                  {"restore", is_recorded_ ? progress_.id() : ""},
                                  {"attempt", attempt_}}));
    transfer.request = std::move(opened.head);
    transfer.request["do"] = "write";
  }
  transfer.sent_at = core_.executor().now();
  PartReader reader(folder_, part);
  bool is_in_chosen_item = false;
  while (true) {
    CO_TRY(const std::optional<BackupRecordView> record, reader.next());
    if (!record) break;
    if (record->is_head()) is_in_chosen_item = is_chosen(record->item);
    has_chosen_item_ |= is_in_chosen_item;
    if (is_in_chosen_item && (record->is_head() || transfer.has_content))
      append_backup_record(transfer.unsent, record->is_head() ? restored_name(record->item) : "", record->value);
    const bool is_due = core_.executor().now() >= transfer.sent_at + restore_keep_alive;
    if (transfer.unsent.size() < Backups::write_bytes_max && !is_due) continue;
    CO_TRY_STATUS(co_await send(transfer, false));
    const uint64_t bytes = passed_bytes_ + reader.bytes_read();
    bar_.show(static_cast<double>(bytes) / static_cast<double>(std::max<uint64_t>(chosen_bytes_, 1)),
              fmt::format("{} {}  {}", transfer.checks ? "checking" : "restoring", printable(part.service),
                          byte_words(bytes)));
  }
  passed_bytes_ += part.bytes;
  co_return co_await send(transfer, true);
}

/// Sends the unsent bytes. With `last` it waits until the service is done.
Task<Status> BackupRestore::send(Transfer& transfer, bool last) {
  BytesView rest = transfer.unsent;
  // A signal is seen while the command waits.
  co_await long_turn();
  while (!transfer.has_ended) {
    const BytesView piece = rest.substr(0, Backups::write_bytes_max);
    transfer.request["last"] = last && piece.size() == rest.size();
    Bytes payload = pooled_room(piece.size() + BackupMessage::head_room_bytes);
    payload += piece;
    CO_TRY(BackupMessage answer, co_await client_.call(transfer.request, std::move(payload)));
    std::ranges::move(strings_member(answer.head, "notes"), std::back_inserter(notes_));
    transfer.has_ended = answer.head["ended"] == true;
    if (answer.head["taken"] != true) continue;
    rest.remove_prefix(piece.size());
    if (!last && rest.size() < Backups::write_bytes_max) break;
  }
  if (transfer.has_ended) rest = {};
  transfer.unsent.erase(0, transfer.unsent.size() - rest.size());
  transfer.sent_at = core_.executor().now();
  co_return Status();
}

}  // namespace asterism
