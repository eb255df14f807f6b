#include "cli/backup/backup_run.h"

#include <ranges>

#include "engine/runtime/task_group.h"
#include "front/command/ask_nodes.h"
#include "front/http/json_members.h"
#include "front/service/request_parts.h"

namespace asterism {

namespace {

constexpr Duration backup_attempt_pause = 1s;
/// Each takes some 6 MiB here, and as much on the node that passes its requests on.
constexpr size_t saving_nodes_max = 8;

/// Whether an epoch that both plans have differs.
bool has_moved(boost::json::object before, boost::json::object after) {
  const boost::json::object* then = before["epochs"].if_object();
  const boost::json::object* now = after["epochs"].if_object();
  if (then == nullptr || now == nullptr) return false;
  return std::ranges::any_of(*then, [&](const auto& epoch) {
    const boost::json::value* later = now->if_contains(epoch.key());
    return later != nullptr && *later != epoch.value();
  });
}

bool has_open_restore(const boost::json::object& cluster) { return !object_member(cluster, "restores").empty(); }

}  // namespace

/// A cluster that was set up anew and is still empty must not push out the backups that it is to be restored from.
/// Nor must a rescued cluster, which may lack writes that they have, or the machines that it has given up.
Status BackupRun::read_backup_before(bool is_new_cluster) {
  TRY(const std::vector<uint32_t> numbers, folder_.numbers());
  manifest_.number = numbers.empty() ? 1 : numbers.back() + 1;
  for (auto number = numbers.rbegin(); number != numbers.rend() && before_.number == 0; ++number) {
    Result<BackupManifest> earlier = folder_.read_manifest(*number);
    // A bucket that does not answer must not pass for an empty one.
    if (!earlier && earlier.error().code == ErrorCode::unavailable) return fail(earlier.error());
    before_ = std::move(earlier).value_or(BackupManifest());
  }
  const bool shares_member = std::ranges::find_first_of(before_.members, manifest_.members) != before_.members.end();
  if (before_.number == 0 || is_new_cluster || (shares_member && before_.given_up == manifest_.given_up)) return {};
  if (shares_member && before_.given_up < manifest_.given_up)
    return fail(ErrorCode::invalid_argument,
                "backup {} in {} is from before the rescue, and may have writes that the cluster lacks. Name another "
                "folder, or restore what is missing and then say --new-cluster once",
                before_.number, folder_.path());
  if (shares_member)
    return fail(ErrorCode::invalid_argument,
                "backup {} in {} is of a cluster that was rescued without these machines: name another folder",
                before_.number, folder_.path());
  return fail(ErrorCode::invalid_argument,
              "backup {} in {} is of another cluster: it has none of these nodes. Name another folder, or say "
              "--new-cluster once if this cluster has taken the place of that one",
              before_.number, folder_.path());
}

void BackupRun::note_lost_data() {
  const std::map<std::string, std::string> present = manifest_.unreplicated();
  for (const auto& [id, what] : before_.unreplicated())
    if (!present.contains(id))
      notes_.push_back(fmt::format("{} is not in this backup: restore it from backup {}", what, before_.number));
  for (const std::string& service : not_built_)
    if (std::ranges::count(before_.parts, service, &BackupManifest::Part::service) > 0)
      notes_.push_back(fmt::format("the service {} is in backup {} and not in this one: the node was built without it",
                                   service, before_.number));
}

/// The next write reports a lock that was lost.
Task<void> BackupRun::keep_lock() {
  while (true) {
    co_await sleep_for(BackupStore::keep_lock_every);
    (void)folder_.keep_lock();
  }
}

Task<Status> BackupRun::run(bool is_new_cluster) {
  TaskGroup beside(core_.executor());
  beside.spawn(keep_lock());
  CO_TRY(const boost::json::object cluster, co_await client_.connect());
  manifest_.cluster = exact_text_member(cluster, "cluster");
  manifest_.members = strings_member(cluster, "members");
  manifest_.given_up = integer_member(cluster, "given_up");
  not_built_ = strings_member(cluster, "not_built");
  manifest_.taken_us = core_.clock().wall_now().us;
  CO_TRY_STATUS(read_backup_before(is_new_cluster));
  CO_TRY_STATUS(folder_.begin_backup(manifest_.number));
  // A service is saved before those that it refers to: a torrent before its files.
  const std::vector<std::string> services = strings_member(cluster, "services");
  for (const std::string& service : std::views::reverse(services)) CO_TRY_STATUS(co_await save_patiently(service));
  if (has_open_restore(cluster) || has_open_restore((co_await client_.connect()).value_or(cluster)))
    manifest_.lacking.emplace_back(
        "a restore has not ended, so a part of its data may be missing: see asterism status");
  note_lost_data();
  bar_.show(1, "syncing " + folder_.path());
  const Status written = folder_.write_manifest(manifest_);
  bar_.clear();
  co_return written;
}

Task<Status> BackupRun::save_patiently(std::string service) {
  Result<Saved> saved = co_await save_service(service);
  const Instant until = core_.executor().now() + patience;
  for (int attempt = 1; !saved && !folder_failure_; ++attempt) {
    if (attempt >= attempts_min && core_.executor().now() >= until) break;
    bar_.show(-1, fmt::format("{}: trying again", service));
    co_await sleep_for(backup_attempt_pause);
    // The node that was asked may be the one that has failed.
    if (co_await client_.connect()) saved = co_await save_service(service);
  }
  if (folder_failure_) co_return fail(*folder_failure_);
  if (!saved) saved = Saved{.parts = {}, .lacking = {service + ": " + saved.error().message}, .notes = {}};
  std::ranges::move(saved->parts, std::back_inserter(manifest_.parts));
  std::ranges::move(saved->lacking, std::back_inserter(manifest_.lacking));
  std::ranges::move(saved->hints, std::back_inserter(hints_));
  std::ranges::move(saved->notes, std::back_inserter(notes_));
  co_return Status();
}

Task<Result<boost::json::object>> BackupRun::plan(std::string service) {
  CO_TRY(BackupMessage answer, co_await client_.call({{"do", "plan"}, {"service", service}}));
  co_return std::move(answer.head);
}

Task<Result<BackupRun::Saved>> BackupRun::save_service(std::string service) {
  CO_TRY(const boost::json::object planned, co_await plan(service));
  Saved saved{.parts = {}, .lacking = strings_member(planned, "lacking"), .notes = {}};
  std::vector<Planned> parts;
  for (const boost::json::value& each : array_member(planned, "parts")) {
    const boost::json::object* part = each.if_object();
    if (part == nullptr) co_return fail(ErrorCode::corrupt, "the node's plan is malformed");
    parts.push_back({.part = {.service = service,
                              .name = exact_text_member(*part, "name"),
                              .home = exact_text_member(*part, "home")},
                     .node = integer_member(*part, "node"),
                     .is_independent = flag_member(*part, "independent")});
  }
  awaited_.clear();
  for (auto first = parts.begin(); first != parts.end();) {
    const auto end = std::max(first + 1, std::ranges::find(first, parts.end(), false, &Planned::is_independent));
    CO_TRY_STATUS(co_await save_side_by_side({first, end}, saved));
    first = end;
  }
  for (Planned& each : parts)
    if (!each.part.chunks.empty()) saved.parts.push_back(std::move(each.part));
  const boost::json::value* epochs = planned.if_contains("epochs");
  if (epochs == nullptr || !epochs->is_object() || epochs->get_object().empty()) co_return saved;
  CO_TRY(const boost::json::object after, co_await plan(service));
  if (has_moved(planned, after))
    co_return fail(ErrorCode::unavailable,
                   "shards moved during the backup: try again when asterism status shows no change");
  co_return saved;
}

/// Each node saves its parts one after the other. After an error no further part is begun.
Task<Status> BackupRun::save_side_by_side(std::span<Planned> parts, Saved& saved) {
  std::map<int64_t, std::vector<Planned*>> waiting;  // by node
  for (Planned& each : parts)
    if (each.node == 0)
      keep_earlier(each.part, saved);
    else
      waiting[each.node].push_back(&each);
  Status outcome;
  const auto take_nodes = [&]() -> Task<void> {
    while (!waiting.empty()) {
      const auto of_node = waiting.extract(waiting.begin());
      for (Planned* each : of_node.mapped()) {
        if (!outcome) co_return;
        if (Status done = co_await save_part(each->part, each->node, saved); !done && outcome)
          outcome = std::move(done);
      }
    }
  };
  TaskGroup saving(core_.executor());
  while (saving.size() < saving_nodes_max) saving.spawn(take_nodes());
  co_await saving.join();
  co_return outcome;
}

/// For a part whose only node is down.
void BackupRun::keep_earlier(BackupManifest::Part& part, Saved& saved) {
  const auto earlier = std::ranges::find_if(before_.parts, [&](const BackupManifest::Part& each) {
    return each.service == part.service && each.name == part.name;
  });
  const auto is_there = [this](const std::string& hash) { return has_chunk(hash); };
  if (earlier == before_.parts.end() || !std::ranges::all_of(earlier->chunks, is_there)) {
    saved.notes.push_back(
        fmt::format("{} is down: the part {}, which has no replica, is left out", part.home, part.name));
    return;
  }
  part = *earlier;
  saved.notes.push_back(fmt::format("{} is down: the part {}, which has no replica, is that of backup {}", part.home,
                                    part.name, before_.number));
}

Task<Status> BackupRun::save_part(BackupManifest::Part& part, int64_t node, Saved& saved) {
  CO_TRY(BackupMessage opened,
         co_await client_.call(
             {{"do", "save"}, {"node", node}, {"service", part.service}, {"part", part.name}, {"hints", hints_}}));
  boost::json::object request = std::move(opened.head);
  request["do"] = "read";
  std::vector<std::pair<std::string, size_t>> wanted;  // hashes and sizes
  while (true) {
    CO_TRY(BackupMessage answer, co_await client_.call(request));
    const Buffer payload = std::move(answer.payload);
    ByteReader in(payload);
    for (const auto& [hash, size] : std::exchange(wanted, {}))
      CO_TRY_STATUS(store(part.service, hash, payload.slice(in.raw(size))));
    std::ranges::move(strings_member(answer.head, "lacking"), std::back_inserter(saved.lacking));
    std::ranges::copy(array_member(answer.head, "hints"), std::back_inserter(saved.hints));
    part.unreplicated.merge(named_texts_in(answer.head, "unreplicated"));
    if (answer.head["ended"] == true) co_return Status();

    boost::json::array& indexes = request["wanted"].emplace_array();
    const boost::json::array& offered = array_member(answer.head, "chunks");
    for (size_t index = 0; index < offered.size(); ++index) {
      const boost::json::object* chunk = offered[index].if_object();
      Bytes digest;
      if (chunk == nullptr || !from_hex(exact_text_member(*chunk, "sha256"), digest) || digest.empty())
        co_return fail(ErrorCode::corrupt, "the node's list of chunks is malformed");
      const auto size = static_cast<size_t>(integer_member(*chunk, "bytes"));
      const std::pair named(to_hex(digest), size);
      part.chunks.push_back(named.first);
      part.bytes += size;
      seen_bytes_ += size;
      if (has_chunk(named.first) || !awaited_.insert(named.first).second) continue;
      indexes.emplace_back(index);
      wanted.push_back(named);
    }
    show_progress(part);
  }
}

/// The folder checks a chunk the first time. So backups mend what has been damaged there.
bool BackupRun::has_chunk(const std::string& hash) {
  if (!checked_.contains(hash) && folder_.has_chunk(hash)) checked_.insert(hash);
  return checked_.contains(hash);
}

Status BackupRun::store(const std::string& service, const std::string& hash, const Buffer& bytes) {
  if (chunk_hash(bytes) != hash) return fail(ErrorCode::corrupt, "a chunk was damaged on its way from the node");
  if (const Status written = folder_.write_chunk(hash, bytes); !written) {
    folder_failure_ = written.error();
    return written;
  }
  checked_.insert(hash);
  awaited_.erase(hash);
  copied_[service] += bytes.size();
  return {};
}

void BackupRun::show_progress(const BackupManifest::Part& part) {
  uint64_t copied = 0;
  for (const auto& [service, bytes] : copied_) copied += bytes;
  // The backup before is the only estimate of this one's size.
  const uint64_t expected = before_.bytes();
  const double fraction =
      seen_bytes_ < expected ? static_cast<double>(seen_bytes_) / static_cast<double>(expected) : -1;
  bar_.show(fraction, fmt::format("{}  {} read, {} copied", part.service, byte_words(seen_bytes_), byte_words(copied)));
}

}  // namespace asterism
