#include "services/files/cluster/cluster_files.h"

#include <algorithm>

#include "engine/cluster/defects.h"
#include "engine/cluster/node_sets.h"
#include "engine/runtime/io.h"
#include "engine/runtime/run_to_end.h"
#include "services/files/cluster/cluster_reader.h"
#include "services/files/cluster/cluster_writer.h"
#include "services/files/cluster/lost_files.h"
#include "services/files/defects.h"
#include "services/files/piece_spread.h"

namespace asterism {

namespace {

constexpr uint32_t piece_ids_at_once = 100;
constexpr Duration renew_every = FileWriter::lease / 3;
constexpr uint16_t write_access = 2;

/// Creating a path below a missing home can be unauthorized: the user may not write to the directory above.
bool may_lack_home(const Error& error) {
  return error.code == ErrorCode::not_found || error.code == ErrorCode::unauthorized;
}

bool is_in_home(const FileUser& user, const std::string& path) {
  if (!path.starts_with("/user/")) return false;
  const std::string home = "/user/" + user.name;
  return !user.name.empty() && !user.name.contains('/') && (path == home || path.starts_with(home + "/"));
}

}  // namespace

std::vector<NodeId> leaving_nodes(const ClusterState& cluster) {
  const auto& change = cluster.change();
  if (!change || change->cancelled) return {};
  return {change->leaves.begin(), change->leaves.end()};
}

NodePlaces staying_nodes(const ClusterState& cluster) {
  NodePlaces staying = cluster.ring().places();
  for (const NodeId node : leaving_nodes(cluster)) staying.erase(node);
  return staying;
}

FileUser FileUser::named(std::string name) {
  const bool administers = name == "root" || name == "hdfs";
  return {.name = name, .groups = {name}, .administrator = administers};
}

FileUser FileUser::of(const Principal& login) {
  const Rights& rights = login.rights();
  return {.name = login.role(),
          .groups = {rights.roles.begin(), rights.roles.end()},
          .administrator = rights.superuser,
          .login = login};
}

ClusterFiles::ClusterFiles(ServiceContext& context)
    : context_(context),
      names_(context),
      pieces_({.self = context.self,
               .executor = context.executor,
               .rpc = context.member.rpc,
               .liveness = context.member.liveness,
               .cluster = context.member.cluster,
               .disk = context.disk,
               .writers_bytes_max = context.memory_bytes,
               .log = context.log},
              [this](uint64_t piece) { tasks_.spawn(forget_copy(piece)); }),
      tasks_(context.executor) {
  context.member.rpc.handle(rpc_method::writer_sync,
                            [this](RpcRequest request) { return sync_own_writer(std::move(request)); });
  tasks_.spawn(renew_leases());
}

ClusterFiles::~ClusterFiles() = default;

// Names.

Task<bool> ClusterFiles::make_home(FileUser user) {
  const std::string home = "/user/" + user.name;
  Question question;
  question.set_path(home);
  question.set_find(true);
  if (co_await names_.ask(administrator, std::move(question))) co_return false;
  co_return (co_await run_to_end(tasks_, make_directory_for(user.name, home))).has_value();
}

Task<Status> ClusterFiles::make_directory_for(std::string owner, std::string path) {
  CO_TRY_STATUS(co_await make_directory(administrator, path, 0755, true));
  co_return co_await set_owner(administrator, path, owner, owner);
}

Task<Result<ClusterFiles::Answer>> ClusterFiles::take(FileUser user, Step step) {
  if (FlatFiles::has_flat_id(step.path()))
    return finished<Result<Answer>>(fail(ErrorCode::unsupported, "{}{}", step.path(), Names::in_flat_bucket));
  if (is_in_home(user, step.path())) return take_in_home(std::move(user), std::move(step));
  return names_.take(std::move(user), std::move(step));
}

Task<Result<ClusterFiles::Answer>> ClusterFiles::take_in_home(FileUser user, Step step) {
  auto answer = co_await names_.take(user, step);
  if (answer || !may_lack_home(answer.error())) co_return answer;
  // An earlier attempt of the request may have made the home, and then succeeded.
  const bool may_have_succeeded = user.request != 0;
  if (!co_await make_home(user) && !may_have_succeeded) co_return answer;
  if (user.request != 0) ++user.request;
  co_return co_await names_.take(user, std::move(step));
}

Task<Result<ClusterFiles::Answer>> ClusterFiles::ask(FileUser user, Question question) {
  if (is_in_home(user, question.path())) return ask_in_home(std::move(user), std::move(question));
  // Other paths lead into no flat bucket.
  const bool may_be_flat = question.path().starts_with("/buckets/") || FlatFiles::split_by_id(question.path());
  if (may_be_flat && flat_files_ != nullptr && !user.passes_flat)
    return ask_names_or_flat(std::move(user), std::move(question));
  return names_.ask(std::move(user), std::move(question));
}

Task<Result<ClusterFiles::Answer>> ClusterFiles::ask_names_or_flat(FileUser user, Question question) {
  if (!FlatFiles::has_flat_id(question.path())) {
    Result<Answer> answer = co_await names_.ask(user, question);
    if (answer ? !answer->is_flat_bucket() : !Names::is_in_flat_bucket(answer.error())) co_return answer;
  }
  co_return co_await flat_files_->ask(std::move(user), std::move(question));
}

Task<Result<ClusterFiles::Answer>> ClusterFiles::ask_in_home(FileUser user, Question question) {
  auto answer = co_await names_.ask(user, question);
  if (!answer && may_lack_home(answer.error()) && co_await make_home(user))
    answer = co_await names_.ask(user, std::move(question));
  co_return answer;
}

Task<Status> ClusterFiles::change_audited(std::string what, FileUser user, Step step) {
  if (user.from.host.empty()) co_return co_await change(std::move(user), std::move(step));
  AuditedAct act(context_.audit, role_name(user.login), user.from, std::move(what));
  co_return act.end(co_await change(std::move(user), std::move(step)));
}

Task<Status> ClusterFiles::change(FileUser user, Step step) {
  const bool describes = step.has_set_mode() || step.has_set_owner() || step.has_set_attribute();
  step.set_tells_flat(describes);
  CO_TRY(const Answer answer, co_await take(std::move(user), std::move(step)));
  if (answer.is_flat_bucket() && recall_flat_) co_await recall_flat_();
  co_return Status();
}

Task<Result<Names::Entry>> ClusterFiles::find(FileUser user, std::string path) {
  Question question;
  question.set_path(std::move(path));
  question.set_find(true);
  CO_TRY(const Answer answer, co_await ask(std::move(user), std::move(question)));
  co_return from_proto(answer.entries(0));
}

Task<Result<Names::Page>> ClusterFiles::list(FileUser user, std::string path, std::string after, size_t max) {
  Question question;
  question.set_path(std::move(path));
  question.mutable_list()->set_after(std::move(after));
  question.mutable_list()->set_max(static_cast<uint32_t>(std::min(max, Names::page_entries_max)));
  CO_TRY(const Answer answer, co_await ask(std::move(user), std::move(question)));
  Names::Page page;
  for (const auto& entry : answer.entries()) page.entries.emplace_back(entry.name(), from_proto(entry));
  page.more = answer.more();
  page.is_flat = answer.is_flat_bucket();
  co_return page;
}

Task<Result<std::unique_ptr<FileReader>>> ClusterFiles::open(FileUser user, std::string path, Range part) {
  Question question;
  question.set_path(std::move(path));
  question.set_open(true);
  question.set_offset(part.offset);
  question.set_bytes(part.bytes);
  CO_TRY(Answer answer, co_await ask(user, question));
  if (answer.entries(0).has_writer() && co_await reach_writer(from_proto(answer.entries(0)), Lease::kept)) {
    CO_TRY(answer, co_await ask(std::move(user), std::move(question)));
  }
  co_return std::make_unique<ClusterReader>(*this, answer, part.offset);
}

Task<Result<Names::Attributes>> ClusterFiles::attributes(FileUser user, std::string path) {
  Question question;
  question.set_path(std::move(path));
  question.set_attributes(true);
  CO_TRY(const Answer answer, co_await ask(std::move(user), std::move(question)));
  Names::Attributes attributes;
  for (const auto& attribute : answer.attributes())
    if (!Names::is_hidden_attribute(attribute.name())) attributes[attribute.name()] = attribute.value();
  co_return attributes;
}

Task<Status> ClusterFiles::check_access(FileUser user, std::string path, uint16_t access) {
  Question question;
  question.set_path(std::move(path));
  question.set_check_access(access);
  CO_TRY(std::ignore, co_await ask(std::move(user), std::move(question)));
  co_return Status();
}

Task<Result<Files::Summary>> ClusterFiles::summarize(FileUser user, std::string path) {
  Summary summary;
  CO_TRY(const Names::Entry top, co_await find(user, path));
  CO_TRY(const Names::Quota quota, co_await ask_quota(user, path));
  summary.names_max = quota.names_max;
  summary.bytes_max = quota.bytes_max;
  std::vector<std::string> directories;
  const auto count = [&](const Names::Entry& entry, std::string at) {
    if (entry.kind == Names::Kind::directory) {
      ++summary.directories;
      directories.push_back(std::move(at));
    } else {
      ++summary.files;
      summary.bytes += entry.bytes;
      summary.stored_bytes += entry.stored_bytes();
    }
  };
  count(top, path == "/" ? "" : path);
  while (!directories.empty()) {
    const std::string directory = std::move(directories.back());
    directories.pop_back();
    std::string after;
    for (bool more = true; more;) {
      CO_TRY(const Names::Page page,
             co_await list(user, directory.empty() ? "/" : directory, after, Names::page_entries_max));
      for (const auto& [name, entry] : page.entries) count(entry, directory + "/" + name);
      more = page.more;
      if (more) after = page.entries.back().first;
    }
  }
  co_return summary;
}

Task<Result<Names::Quota>> ClusterFiles::ask_quota(FileUser user, std::string path) {
  Question question;
  question.set_path(std::move(path));
  question.set_quota(true);
  CO_TRY(const Answer answer, co_await ask(std::move(user), std::move(question)));
  co_return from_proto(answer.quota());
}

Task<Result<Names::Quota>> ClusterFiles::quota(FileUser user, std::string path) {
  CO_TRY(Names::Quota quota, co_await ask_quota(user, path));
  if (quota.counted) co_return quota;
  CO_TRY(const Summary found, co_await summarize(std::move(user), std::move(path)));
  quota.names = found.files + found.directories;
  quota.bytes = found.stored_bytes;
  co_return quota;
}

Task<Status> ClusterFiles::make_directory(FileUser user, std::string path, uint16_t mode, bool parents) {
  Step step;
  step.set_path(std::move(path));
  step.mutable_make_directory()->set_mode(mode);
  step.mutable_make_directory()->set_parents(parents);
  return change(std::move(user), std::move(step));
}

Task<Status> ClusterFiles::remove(FileUser user, std::string path, bool recursive, bool keep) {
  Step step;
  step.set_path(std::move(path));
  step.mutable_remove()->set_recursive(recursive);
  step.mutable_remove()->set_keep(keep);
  if (!recursive) return change(std::move(user), std::move(step));
  std::string what = "REMOVE RECURSIVELY " + step.path();
  return change_audited(std::move(what), std::move(user), std::move(step));
}

Task<Status> ClusterFiles::rename(FileUser user, std::string from, std::string to, bool replace, bool keep) {
  Step step;
  step.set_path(std::move(from));
  step.mutable_rename()->set_replace(replace);
  step.mutable_rename()->set_keep(keep);
  if (context_.defects.has(defect::rename_in_two_steps)) {
    step.mutable_rename()->set_to(to + "~");
    CO_TRY_STATUS(co_await change(user, step));
    step.set_path(to + "~");
  }
  const bool is_trashed = to.contains("/.Trash/") && !step.path().contains("/.Trash/");
  step.mutable_rename()->set_to(std::move(to));
  if (!is_trashed) co_return co_await change(std::move(user), std::move(step));
  std::string what = "MOVE TO TRASH " + step.path();
  co_return co_await change_audited(std::move(what), std::move(user), std::move(step));
}

Task<Status> ClusterFiles::set_mode(FileUser user, std::string path, uint16_t mode) {
  Step step;
  step.set_path(std::move(path));
  step.set_set_mode(mode);
  return change(std::move(user), std::move(step));
}

Task<Status> ClusterFiles::set_owner(FileUser user, std::string path, std::string owner, std::string group) {
  std::string what = fmt::format("CHANGE OWNER OF {} TO {}:{}", path, owner, group);
  Step step;
  step.set_path(std::move(path));
  step.mutable_set_owner()->set_owner(std::move(owner));
  step.mutable_set_owner()->set_group(std::move(group));
  return change_audited(std::move(what), std::move(user), std::move(step));
}

Task<Status> ClusterFiles::set_times(FileUser user, std::string path, std::optional<WallTime> modified,
                                     std::optional<WallTime> accessed) {
  Step step;
  step.set_path(std::move(path));
  auto& times = *step.mutable_set_times();
  if (modified) times.set_modified_us(modified->us);
  if (accessed) times.set_accessed_us(accessed->us);
  return change(std::move(user), std::move(step));
}

Task<Status> ClusterFiles::set_copies(FileUser user, std::string path, uint8_t copies) {
  Step step;
  step.set_path(std::move(path));
  step.set_set_copies(copies);
  return change(std::move(user), std::move(step));
}

Task<Status> ClusterFiles::set_quota(FileUser user, std::string path, std::optional<uint64_t> names_max,
                                     std::optional<uint64_t> bytes_max) {
  Step step;
  step.set_path(std::move(path));
  auto& quota = *step.mutable_set_quota();
  if (names_max) quota.set_names_max(*names_max);
  if (bytes_max) quota.set_bytes_max(*bytes_max);
  std::string what = "SET QUOTA OF " + step.path();
  return change_audited(std::move(what), std::move(user), std::move(step));
}

Task<Status> ClusterFiles::set_attribute(FileUser user, std::string path, std::string name,
                                         std::optional<Bytes> value) {
  if (Names::is_hidden_attribute(name))
    return finished(Status(fail(ErrorCode::invalid_argument, "{}: an attribute's name begins with NUL", path)));
  return set_any_attribute(std::move(user), std::move(path), std::move(name), std::move(value));
}

Task<Status> ClusterFiles::set_any_attribute(FileUser user, std::string path, std::string name,
                                             std::optional<Bytes> value) {
  Step step;
  step.set_path(std::move(path));
  step.mutable_set_attribute()->set_name(std::move(name));
  if (value) step.mutable_set_attribute()->set_value(std::move(*value));
  return change(std::move(user), std::move(step));
}

// Contents.

Task<Result<std::shared_ptr<FileWriter>>> ClusterFiles::create(FileUser user, std::string path, Creation creation) {
  // Only the writer's destructor gives the lease back, so the writer is constructed even if the caller is cancelled.
  return run_to_end(tasks_, create_writer(std::move(user), std::move(path), creation));
}

Task<Result<std::shared_ptr<FileWriter>>> ClusterFiles::create_writer(FileUser user, std::string path,
                                                                      Creation creation) {
  if (creation.block_bytes != 0 && (creation.block_bytes < block_bytes_min || creation.block_bytes > block_bytes_max))
    co_return fail(ErrorCode::invalid_argument, "the block size has to be between {} and {} bytes, not {}",
                   block_bytes_min, block_bytes_max, creation.block_bytes);
  const uint64_t writer = make_writer_id(user);
  Step step;
  step.set_path(path);
  auto& create = *step.mutable_create();
  create.set_mode(creation.mode);
  create.set_copies(creation.copies);
  create.set_parents(creation.parents);
  create.set_replace(creation.replace);
  create.set_writer(writer);
  create.set_block_bytes(creation.block_bytes);
  create.set_tells_writer(true);
  CO_TRY(const Answer answer, co_await take(user, std::move(step)));
  co_return co_await open_writer(std::move(user), std::move(path), writer, answer);
}

Task<Result<std::shared_ptr<FileWriter>>> ClusterFiles::append(FileUser user, std::string path) {
  const uint64_t writer = make_writer_id(user);
  Step step;
  step.set_path(path);
  step.mutable_append()->set_writer(writer);
  step.mutable_append()->set_with_tail(true);
  step.mutable_append()->set_tells_writer(true);
  Result<Answer> answer = co_await take(user, step);
  if (!answer && Names::is_being_written(answer.error()) && co_await end_silent_lease(user, path)) {
    if (user.request != 0) user.request = ~user.request;  // the names remember the refusal
    answer = co_await take(user, std::move(step));
  }
  CO_TRY_STATUS(answer);
  co_return co_await open_writer(std::move(user), std::move(path), writer, *answer);
}

Task<Result<std::shared_ptr<FileWriter>>> ClusterFiles::open_writer(FileUser user, std::string path, uint64_t writer,
                                                                    const Answer& opened) {
  Names::Entry file = from_proto(opened.entries(0));
  const bool is_repeated = file.writer != 0 && file.writer != writer;
  // A first attempt that arrives late must leave the lease to the attempt that the client goes on with.
  if (is_repeated && user.attempt != FileUser::Attempt::first) {
    const std::string by_id = Names::path_by_id(file.id);
    CO_TRY(const Names::Entry now, co_await find(administrator, by_id));
    if (now.bytes != file.bytes || (now.writer != 0 && now.writer != file.writer))
      co_return fail(ErrorCode::closed, "{} was written since this request first took effect", path);
    Step step;
    step.set_path(by_id);
    step.mutable_end_lease();
    CO_TRY_STATUS(co_await change(administrator, step));
    step.mutable_append()->set_writer(writer);
    CO_TRY_STATUS(co_await change(administrator, std::move(step)));
  }
  file.writer = 0;
  co_return std::make_shared<ClusterWriter>(*this, std::move(path), writer, std::move(file), opened.small(),
                                            std::move(user.fence));
}

Task<Status> ClusterFiles::truncate(FileUser user, std::string path, uint64_t bytes) {
  Step step;
  step.set_path(std::move(path));
  step.mutable_truncate()->set_bytes(bytes);
  return change(std::move(user), std::move(step));
}

Task<Result<bool>> ClusterFiles::is_written(FileUser user, std::string path) {
  Question question;
  question.set_path(std::move(path));
  question.set_is_written(true);
  CO_TRY(const Answer answer, co_await ask(std::move(user), std::move(question)));
  co_return answer.entries(0).has_writer();
}

Task<Status> ClusterFiles::end_lease(FileUser user, std::string path) {
  CO_TRY(Names::Entry file, co_await find(user, path));
  if (file.writer != 0) {
    CO_TRY_STATUS(co_await check_access(user, path, write_access));
    (void)co_await reach_writer(std::move(file), Lease::revoked);
  }
  Step step;
  step.set_path(std::move(path));
  step.mutable_end_lease();
  co_return co_await change(std::move(user), std::move(step));
}

Task<Result<std::vector<Files::Written>>> ClusterFiles::list_written(FileUser user, uint64_t after) {
  Question question;
  question.set_written_after(after);
  CO_TRY(const Answer answer, co_await ask(std::move(user), std::move(question)));
  std::vector<Written> written;
  for (const auto& entry : answer.entries()) written.push_back({entry.id(), entry.writer(), entry.name()});
  co_return written;
}

std::vector<NodeId> ClusterFiles::choose_nodes(const PieceSpread& spread, const std::vector<NodeId>& avoided) {
  const ClusterState& cluster = context_.member.cluster;
  const std::vector<NodeId> leaving = leaving_nodes(cluster);
  std::vector<NodeId> preferred, spare, nodes;
  for (const auto& [id, node] : cluster.nodes())
    if (context_.member.liveness.up(id) && !cluster.is_out(id))
      (contains(leaving, id) || contains(avoided, id) ? spare : preferred).push_back(id);
  const auto rank = [&](NodeId node) { return node == context_.self ? 0 : context_.random.next() | 1; };
  const auto is_on_full_side = [&](NodeId node) {
    const NodePlaces& places = cluster.ring().places();
    if (context_.defects.has(defect::write_piece_on_one_side))
      return distance(context_.self, node, places) == Distance::elsewhere;
    return crowding(node, nodes, places).in_datacenter >= spread.on_side_max;
  };
  const auto fill = [&](std::vector<NodeId> candidates, size_t count) {
    while (nodes.size() < count) {
      std::erase_if(candidates, is_on_full_side);
      const NodeId next = least_crowded(candidates, nodes, cluster.ring().places(), rank);
      if (!next) break;
      nodes.push_back(next);
    }
  };
  fill(preferred, spread.wanted);
  fill(spare, spread.needed);
  return nodes;
}

Task<Result<uint64_t>> ClusterFiles::take_piece_id(uint32_t owner) {
  if (next_piece_ == pieces_end_) {
    Step step;
    step.mutable_take_pieces()->set_count(piece_ids_at_once);
    step.mutable_take_pieces()->set_by_term(true);
    CO_TRY(const Answer answer, co_await names_.take(administrator, std::move(step)));
    next_piece_ = answer.first_piece();
    pieces_end_ = next_piece_ + piece_ids_at_once;
  }
  ASSERT(owner_of_piece(next_piece_) == 0);
  co_return first_piece_of(owner) + next_piece_++;
}

Task<Result<std::shared_ptr<PieceWriter>>> ClusterFiles::begin_piece(uint8_t copies, std::vector<NodeId> avoided,
                                                                     uint32_t owner) {
  CO_TRY(const uint64_t piece, co_await take_piece_id(owner));
  const PieceSpread spread = plan_piece_spread(context_.member.cluster, copies);
  std::vector<NodeId> nodes = choose_nodes(spread, avoided);
  const size_t needed = context_.defects.has(defect::write_piece_on_one_side) ? 2 : spread.needed;
  if (nodes.size() < needed)
    co_return fail(ErrorCode::unavailable, "{} nodes are up, and {} are needed for a file", nodes.size(), needed);
  co_return std::make_shared<PieceWriter>(pieces_, piece, std::move(nodes), needed);
}

Task<Result<Bytes>> ClusterFiles::read_piece(uint64_t piece, uint64_t offset, size_t size) {
  if (auto bytes = co_await pieces_.store().read(piece, offset, size)) co_return bytes;
  CO_TRY(files::proto::Piece located, co_await piece_owners_.locate(piece));
  if (located.copies() == 0) co_return fail(ErrorCode::unavailable, "piece {} was removed", piece);
  if (offset >= located.bytes()) co_return Bytes();
  size = std::min<uint64_t>({size, located.bytes() - offset, FileReader::read_bytes_max});
  auto place = std::make_shared<const files::proto::Piece>(std::move(located));
  co_return co_await fragments_.read(place, offset, size);
}

/// A damaged copy stays on disk unless its owner knows a better one: most of its bytes may be intact.
Task<void> ClusterFiles::forget_copy(uint64_t piece) {
  Step step;
  step.mutable_lost()->set_node(context_.self.value);
  step.mutable_lost()->add_pieces(piece);
  if (!co_await piece_owners_.take(std::move(step))) co_return;
  const auto place = co_await piece_owners_.locate(piece);
  if (!place) co_return;
  if (place->has_siblings() && place->nodes().empty()) co_return co_await await_rebuilding(piece);
  if (place->copies() > 0 && holders_of(*place).empty())
    context_.log.error("no intact copy of piece {} is left: asterism verify names its file", piece);
  else
    (void)co_await asterism::remove(context_.disk, PieceStore::aside_path(piece));
}

/// Keeps a damaged fragment on disk until then.
Task<void> ClusterFiles::await_rebuilding(uint64_t fragment) {
  constexpr Duration rebuilding_look_every = 10s;
  if (!damaged_fragments_.insert(fragment).second) co_return;
  for (bool is_missing = true; is_missing;) {
    co_await sleep_for(rebuilding_look_every);
    const auto place = co_await piece_owners_.locate(fragment);
    is_missing = !place || (place->copies() > 0 && place->nodes().empty());
  }
  damaged_fragments_.erase(fragment);
  (void)co_await asterism::remove(context_.disk, PieceStore::aside_path(fragment));
}

Task<std::map<NodeId, Files::Space>> ClusterFiles::spaces() {
  std::map<NodeId, Space> all;
  for (const auto& [node, info] : std::map(context_.member.cluster.nodes())) {
    if (node != context_.self && !context_.member.liveness.up(node)) continue;
    const auto one = co_await pieces_.space(node);
    if (!one) continue;
    // The nodes of a machine share its disk.
    const size_t sharing = std::max<size_t>(context_.member.cluster.nodes_of_machine(node).size(), 1);
    all[node] = {one->used_bytes, one->free_bytes / sharing};
  }
  co_return all;
}

Task<Files::Space> ClusterFiles::space() {
  Space all;
  for (const auto& [node, one] : co_await spaces()) {
    all.used_bytes += one.used_bytes;
    all.free_bytes += one.free_bytes;
  }
  co_return all;
}

Task<Result<Files::Damage>> ClusterFiles::damage() {
  CO_TRY(const LostPieces lost, co_await find_lost_pieces(*this));
  co_return Damage{.lacking_copies = lost.missing_copies, .lost = lost.pieces.size()};
}

Task<void> ClusterFiles::renew_leases() {
  while (true) {
    co_await sleep_for(renew_every);
    if (writers_.empty()) continue;
    Step step;
    for (const auto& [key, writer] : writers_) {
      auto& lease = *step.mutable_renew()->add_leases();
      lease.set_file(writer->entry().id);
      lease.set_writer(writer->writer());
    }
    (void)co_await names_.take(administrator, std::move(step));
  }
}

}  // namespace asterism
