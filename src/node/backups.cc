#include "node/backups.h"

#include <ranges>

#include "engine/cluster/rescue.h"
#include "front/http/json_members.h"
#include "front/service/request_parts.h"
#include "front/service/services.h"
#include "node/node_rpc.h"

namespace asterism {

namespace {

constexpr Duration backup_request_limit = 30s, backup_barrier_limit = 5s, backup_plan_limit = 5s;

boost::json::object progress_of(const OpenRestores::Restore& restore) {
  return parse_json_object(restore.progress).value_or(boost::json::object());
}

boost::json::array hints_json(const std::vector<BackupHint>& hints) {
  boost::json::array all;
  for (const BackupHint& hint : hints)
    all.push_back({{"service", hint.service}, {"item", hint.item}, {"numbers", boost::json::value_from(hint.numbers)}});
  return all;
}

/// Those for the request's service.
std::vector<BackupHint> hints_in(const boost::json::object& request) {
  std::vector<BackupHint> hints;
  const std::string service = exact_text_member(request, "service");
  for (const boost::json::value& each : array_member(request, "hints")) {
    const boost::json::value* numbers = each.is_object() ? each.get_object().if_contains("numbers") : nullptr;
    if (numbers == nullptr || !numbers->is_array() || exact_text_member(each.get_object(), "service") != service)
      continue;
    BackupHint& hint = hints.emplace_back();
    hint.service = service;
    hint.item = exact_text_member(each.get_object(), "item");
    for (const boost::json::value& number : numbers->get_array())
      hint.numbers.push_back(number.is_int64() ? number.get_int64() : 0);
  }
  return hints;
}

}  // namespace

Bytes BackupMessage::encode() && {
  payload += "\n" + boost::json::serialize(head);
  return std::move(payload);
}

Result<BackupMessage> BackupMessage::decode(Bytes bytes) {
  const size_t end = bytes.rfind('\n');
  auto head = parse_json_object(BytesView(bytes).substr(end + 1));
  if (end == Bytes::npos || !head) return fail(ErrorCode::corrupt, "a message about a backup is malformed");
  bytes.resize(end);
  return BackupMessage{.head = std::move(*head), .payload = std::move(bytes)};
}

Backups::Backups(Member& member, const AccessState& access, const Rescue& rescue, std::string cluster_name)
    : member_(member),
      rescue_(rescue),
      cluster_name_(std::move(cluster_name)),
      users_(member, access),
      tasks_(member.ports.executor) {
  // Users come first: applications and torrents run with their permissions.
  add("users", users_);
  add("settings", settings_);
  member.metadata.state().add_section(OpenRestores::section_name, restores_);
  member.rpc.handle(rpc_method::node_backup, [this](RpcRequest request) { return serve(std::move(request)); });
}

void Backups::add(std::string service, ServiceBackup& backup) {
  backup.follow_resting([this, service](const std::string& name) {
    return name.empty() ? !restores_.all().empty() : restores_.is_resting({.service = service, .name = name});
  });
  services_.emplace_back(std::move(service), &backup);
}

std::vector<Problem> Backups::problems() const {
  std::vector<Problem> problems;
  for (const auto& [id, restore] : restores_.all()) {
    const boost::json::object progress = progress_of(restore);
    const std::string service = exact_text_member(progress, "service");
    problems.push_back(
        {.service = "backups",
         .what = fmt::format("the restore of backup {} has not ended{}, and what it has restored rests. "
                             "If it was interrupted: asterism restore {} --resume, or asterism restore "
                             "--abandon",
                             integer_member(progress, "backup"), service.empty() ? "" : " (it is at " + service + ")",
                             exact_text_member(progress, "folder"))});
  }
  if (std::optional<Problem> scheduled = scheduler_.problem()) problems.push_back(std::move(*scheduled));
  return problems;
}

void Backups::stop() {
  stopped_ = true;
  scheduler_.stop();
  tasks_.cancel();
  for (auto& [id, open] : sessions_) open.session->cancel();
  sessions_.clear();
}

NodeId Backups::node_for(const boost::json::object& request) const {
  if (const int64_t node = integer_member(request, "node")) return NodeId{static_cast<uint32_t>(node)};
  const std::string home = exact_text_member(request, "home");
  for (const auto& [id, node] : member_.cluster.nodes())
    if (node.name == home && member_.liveness.up(id)) return id;
  return member_.options.self;
}

Task<Result<Bytes>> Backups::call(BackupMessage request) {
  const NodeId node = node_for(request.head);
  const Instant deadline = member_.ports.executor.now() + backup_request_limit;
  auto answer = co_await member_.rpc.call(node, rpc_method::node_backup, std::move(request).encode(), deadline,
                                          RpcPriority::bulk);
  if (answer || node == member_.options.self) co_return answer;
  const std::string name = member_.cluster.name_of(node);
  if (answer.error().code == ErrorCode::unsupported)
    co_return fail(ErrorCode::unsupported, "{}: {}; all nodes must run this release", name, answer.error().message);
  co_return fail(answer.error().code, "{}: {}", name, answer.error().message);
}

Task<Result<Bytes>> Backups::serve(RpcRequest request) {
  CO_TRY(BackupMessage message, BackupMessage::decode(std::move(request.payload)));
  CO_TRY(BackupMessage answer, co_await carry_out(std::move(message)));
  co_return std::move(answer).encode();
}

Task<Result<BackupMessage>> Backups::carry_out(BackupMessage request) {
  const std::string action = exact_text_member(request.head, "do");
  if (action == "read") co_return co_await read(std::move(request.head));
  if (action == "write") co_return co_await write(std::move(request));
  if (!co_await member_.metadata.barrier(member_.ports.executor.now() + backup_barrier_limit))
    co_return fail(ErrorCode::unavailable, "the metadata has no quorum");
  if (stopped_) co_return fail(ErrorCode::unavailable, "the node is stopping");
  if (action == "services") co_return list_services();
  if (action == "begin") co_return co_await begin_restore(std::move(request.head));
  if (action == "advance") co_return co_await record_progress(std::move(request.head));
  if (action == "claimed") co_return tell_claim(request.head);
  if (action == "scheduled") co_return BackupMessage{.head = scheduler_.describe()};
  if (action == "schedule" || action == "unschedule") co_return co_await change_schedule(std::move(request));
  if (action != "plan") co_return open(request.head);
  CO_TRY(ServiceBackup* const service, find_service(request.head));
  co_return co_await plan(*service);
}

Task<Result<Bytes>> Backups::propose(Bytes command) {
  const Instant deadline = member_.ports.executor.now() + decide_limit;
  co_return co_await member_.metadata.propose(OpenRestores::section_name, std::move(command), deadline);
}

Task<Result<BackupMessage>> Backups::begin_restore(boost::json::object request) {
  const Bytes restore = exact_text_member(request, "restore");
  const Bytes progress = boost::json::serialize(request["progress"]);
  const OpenRestores::Claim claim{.attempt = fmt::format("{:016x}", member_.ports.random.next()),
                                  .scope = exact_text_member(request, "scope")};
  CO_TRY(const Bytes ended_claims, co_await propose(OpenRestores::begin(restore, progress, claim)));
  // Their writers may be stopped or cut off. The margin is for clocks that run at different rates.
  if (!ended_claims.empty()) co_await sleep_for(restore_claim_lease * 5 / 4);
  cancel_sessions_of(restore);
  co_return BackupMessage{.head = {{"recorded", true}, {"attempt", claim.attempt}}};
}

Task<Result<BackupMessage>> Backups::record_progress(boost::json::object request) {
  const Bytes progress = boost::json::serialize(request["progress"]);
  CO_TRY_STATUS(co_await propose(
      OpenRestores::advance(exact_text_member(request, "restore"), progress, exact_text_member(request, "attempt"))));
  co_return BackupMessage();
}

BackupMessage Backups::tell_claim(const boost::json::object& request) const {
  const Status claimed =
      restores_.check_claim(exact_text_member(request, "restore"), exact_text_member(request, "attempt"));
  return {.head = {{"lost", claimed ? "" : claimed.error().message}}};
}

/// Before each record of a restore. The lease keeps a node that was cut off from trusting its old metadata.
Task<Status> Backups::keep_claim(const Bytes& restore, const Bytes& attempt, Instant& lease_end) {
  while (member_.ports.executor.now() >= lease_end) {
    const Instant asked_at = member_.ports.executor.now();
    if (!co_await member_.metadata.barrier(asked_at + backup_request_limit))
      co_return fail(ErrorCode::unavailable, "the metadata has no quorum");
    lease_end = asked_at + restore_claim_lease;
  }
  co_return restores_.check_claim(restore, attempt);
}

Task<Result<BackupMessage>> Backups::change_schedule(BackupMessage request) {
  if (request.head["do"] == "unschedule") {
    CO_TRY_STATUS(co_await scheduler_.remove());
  } else {
    CO_TRY(BackupSchedule schedule, BackupSchedule::decode(request.payload));
    CO_TRY_STATUS(co_await scheduler_.set(std::move(schedule)));
  }
  co_return BackupMessage{.head = scheduler_.describe()};
}

/// The session of an interrupted command would go on with the bytes that it has got.
void Backups::cancel_sessions_of(BytesView restore) {
  if (restore.empty()) return;
  for (auto& [id, open] : sessions_)
    if (open.restore == restore) open.session->cancel();
  std::erase_if(sessions_, [&](const auto& each) { return each.second.restore == restore; });
}

Task<Status> Backups::put_to_rest(Bytes restore, OpenRestores::Resting resting) {
  CO_TRY_STATUS(co_await propose(OpenRestores::put_to_rest(restore, resting)));
  co_return Status();
}

/// Services wake in the reverse order, so that applications find their queues and keys awake.
Task<Status> Backups::end_restore(Bytes restore, RestoreEnd end) {
  CO_TRY_STATUS(co_await propose(OpenRestores::begin_ending(restore)));
  CO_TRY_STATUS(co_await member_.metadata.barrier(member_.ports.executor.now() + backup_barrier_limit));
  for (const auto& [service, backup] : std::views::reverse(services_)) {
    const std::vector<std::string> names = restores_.resting_names(restore, service);
    for (const std::string& name : names) CO_TRY_STATUS(co_await backup->wake(name, end));
  }
  CO_TRY_STATUS(co_await propose(OpenRestores::end(restore)));
  co_return Status();
}

Result<ServiceBackup*> Backups::find_service(const boost::json::object& request) const {
  const std::string name = exact_text_member(request, "service");
  for (const auto& [each, backup] : services_)
    if (each == name) return backup;
  return fail(ErrorCode::not_found, "this release has no service {}", name);
}

BackupMessage Backups::list_services() const {
  boost::json::array names;
  boost::json::array last;
  for (const auto& [name, backup] : services_) {
    names.emplace_back(name);
    if (backup->starts_at_once()) last.emplace_back(name);
  }
  boost::json::object restores;
  for (const auto& [id, restore] : restores_.all()) restores[id] = progress_of(restore);
  boost::json::array members;
  for (const auto& [id, node] : member_.cluster.nodes()) members.emplace_back(to_hex(node.host_id));
  return {.head = {{"services", std::move(names)},
                   {"last", std::move(last)},
                   {"not_built", boost::json::array(lacking_services().begin(), lacking_services().end())},
                   {"cluster", cluster_name_},
                   {"members", std::move(members)},
                   {"given_up", rescue_.given_up()},
                   {"restores", std::move(restores)}}};
}

Task<Result<BackupMessage>> Backups::plan(ServiceBackup& service) {
  const BackupPlan plan = co_await service.plan(member_.ports.executor.now() + backup_plan_limit);
  boost::json::array parts;
  for (const BackupPlan::Part& part : plan.parts)
    parts.push_back(
        {{"name", part.name}, {"node", part.node.value}, {"home", part.home}, {"independent", part.is_independent}});
  boost::json::object epochs;
  for (const auto& [id, epoch] : plan.epochs) epochs[std::to_string(id)] = epoch;
  co_return BackupMessage{.head = {{"parts", std::move(parts)},
                                   {"lacking", boost::json::value_from(plan.lacking)},
                                   {"epochs", std::move(epochs)}}};
}

Result<Task<Status>> Backups::work_of(const boost::json::object& request, BackupSession& session) {
  const std::string action = exact_text_member(request, "do");
  const Bytes restore = exact_text_member(request, "restore");
  if (action == "end")
    return end_restore(restore, flag_member(request, "abandons") ? RestoreEnd::abandoned : RestoreEnd::completed);
  TRY(ServiceBackup* const service, find_service(request));
  RestoreOrder order{.home = exact_text_member(request, "home"),
                     .part = exact_text_member(request, "part"),
                     .replace = flag_member(request, "replace"),
                     .is_renamed = flag_member(request, "renamed")};
  if (action == "save") return service->save(order.part, session);
  if (action == "check") return service->check(order, session);
  if (action != "restore") return fail(ErrorCode::corrupt, "a request about a backup has an unknown action");
  if (!restore.empty() && !member_.options.defects.has(defect::restore_without_rest))
    order.put_to_rest = [this, restore, its_service = exact_text_member(request, "service")](std::string name) {
      return put_to_rest(restore, {.service = its_service, .name = std::move(name)});
    };
  return service->restore(order, session);
}

Result<BackupMessage> Backups::open(const boost::json::object& request) {
  const Bytes restore = exact_text_member(request, "restore");
  Bytes attempt = exact_text_member(request, "attempt");
  TRY_STATUS(restores_.check_claim(restore, attempt));
  // This session ends the claim itself.
  if (exact_text_member(request, "do") == "end") attempt.clear();
  if (flag_member(request, "abandons")) cancel_sessions_of(restore);
  if (sessions_.size() >= sessions_max)
    return fail(ErrorCode::overloaded,
                "the node takes part in {} backups and restores; an interrupted one ends in {} s", sessions_max,
                session_patience / 1s);
  auto session = std::make_shared<BackupSession>(member_.ports.executor, hints_in(request));
  if (!attempt.empty())
    session->guard_reads(
        [this, restore, attempt, lease_end = Instant()]() mutable { return keep_claim(restore, attempt, lease_end); });
  TRY(Task<Status> work, work_of(request, *session));
  session->start(std::move(work));
  const auto id = static_cast<int64_t>(member_.ports.random.next() >> 1);
  sessions_[id] = {
      .session = std::move(session), .asked_at = member_.ports.executor.now(), .restore = restore, .attempt = attempt};
  if (tasks_.size() == 0) tasks_.spawn(expire_sessions());
  return BackupMessage{.head = {{"node", member_.options.self.value}, {"session", id}}};
}

Result<std::shared_ptr<BackupSession>> Backups::find_session(const boost::json::object& request) {
  const auto found = sessions_.find(integer_member(request, "session"));
  if (found == sessions_.end())
    return fail(ErrorCode::unavailable,
                "the node has restarted, another command has taken the restore over, or this one was silent for {} s",
                session_patience / 1s);
  found->second.asked_at = member_.ports.executor.now();
  return found->second.session;
}

Task<Result<BackupMessage>> Backups::read(boost::json::object request) {
  CO_TRY(const std::shared_ptr<BackupSession> session, find_session(request));
  BackupMessage answer;
  if (const boost::json::array* wanted = request["wanted"].if_array()) {
    if (wanted->size() > session->offered().size()) co_return fail(ErrorCode::corrupt, "too many chunks are wanted");
    Buffers pieces;
    for (const boost::json::value& index : *wanted) {
      if (!index.is_int64() || static_cast<uint64_t>(index.get_int64()) >= session->offered().size())
        co_return fail(ErrorCode::corrupt, "a chunk is wanted that was not offered");
      pieces.push_back(session->offered()[static_cast<size_t>(index.get_int64())].bytes);
    }
    answer.payload.reserve(size_of(pieces) + BackupMessage::head_room_bytes);
    for (const Buffer& piece : pieces) answer.payload += piece.view();
  }
  const bool ended = !co_await session->offer();
  if (ended) sessions_.erase(integer_member(request, "session"));
  if (ended) CO_TRY_STATUS(*session->outcome());
  boost::json::array chunks;
  for (const BackupSession::Chunk& chunk : session->offered())
    chunks.push_back({{"sha256", to_hex(chunk.sha256)}, {"bytes", chunk.bytes.size()}});
  answer.head = {{"chunks", std::move(chunks)},
                 {"ended", ended},
                 {"lacking", boost::json::value_from(session->take_lacking())},
                 {"hints", hints_json(session->take_hints())},
                 {"unreplicated", boost::json::value_from(session->take_unreplicated())}};
  co_return answer;
}

Task<Result<BackupMessage>> Backups::write(BackupMessage request) {
  CO_TRY(const std::shared_ptr<BackupSession> session, find_session(request.head));
  const bool taken = co_await session->feed(std::move(request.payload));
  if (taken && flag_member(request.head, "last")) co_await session->finish();
  const std::optional<Status>& outcome = session->outcome();
  if (outcome) sessions_.erase(integer_member(request.head, "session"));
  if (outcome) CO_TRY_STATUS(*outcome);
  co_return BackupMessage{.head = {{"taken", taken},
                                   {"ended", outcome.has_value()},
                                   {"notes", boost::json::value_from(session->take_notes())}}};
}

Task<void> Backups::expire_sessions() {
  while (!sessions_.empty()) {
    co_await sleep_for(1s);
    const Instant now = member_.ports.executor.now();
    std::erase_if(sessions_, [&](const auto& each) { return now >= each.second.asked_at + session_patience; });
    // A service may go on writing after it has read its last record.
    for (auto& [id, open] : sessions_)
      if (const Status claimed = restores_.check_claim(open.restore, open.attempt); !claimed)
        open.session->abort(claimed.error());
  }
}

}  // namespace asterism
