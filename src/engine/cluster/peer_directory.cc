#include "engine/cluster/peer_directory.h"

#include <algorithm>

#include "engine/base/contains.h"
#include "engine/base/hash.h"
#include "engine/cluster/residence.h"
#include "engine/cluster/rpc_frame.h"
#include "engine/runtime/io.h"
#include "engine/runtime/timeout.h"
#include "engine/storage/write_ahead_log.h"

namespace asterism {
namespace {

constexpr Duration save_log_ends_every = 10s, unfinished_save_poll = 1ms;
/// A node that does not answer a question about a move in this time has no objection.
constexpr Duration objection_limit = 1s;
/// After an objection, the same life is not checked again for so long.
constexpr Duration objection_lasts = 500ms;
/// For so long a node that has moved leaves the former addresses of the others alone.
constexpr Duration shyness_after_move = 3s;
/// Longer than the pause between two attempts to connect, each of which renews the refusal.
constexpr Duration fence_lasts = 3s;
/// A life whose heartbeat is no older than this still runs.
constexpr Duration heartbeat_lasts = 500ms;
constexpr size_t move_witnesses_max = 32, moves_checked_max = 256, address_hints_max = 64;
constexpr uint64_t residences_bytes_max = 16 << 20;
constexpr size_t residences_checksum_bytes = 8;

bool is_ip_literal(const std::string& host) {
  return host.contains(':') || host.find_first_not_of("0123456789.") == std::string::npos;
}

void add_once(std::vector<Address>& addresses, const Address& address) {
  if (!contains(addresses, address)) addresses.push_back(address);
}

}  // namespace

// The file is a checksum (XXH3, little-endian) and an rpc::Residences.

Task<rpc::Residences> PeerDirectory::load() {
  rpc::Residences found;
  // What a lost log's positions and lives were means nothing for the new one.
  if (member_->has_empty_log()) co_return found;
  const auto file = co_await open(member_->ports.disk, file_name, OpenMode::read);
  if (!file) co_return found;
  const Result<Bytes> bytes = co_await read_at(**file, 0, std::min((*file)->size(), residences_bytes_max));
  if (bytes && bytes->size() >= residences_checksum_bytes) {
    const Bytes content = bytes->substr(residences_checksum_bytes);
    if (xxh3(content) == load_little_endian<uint64_t>(bytes->data()) && found.ParseFromString(content)) co_return found;
  }
  member_->options.log.warning("the file {} is damaged, and begins anew", file_name);
  co_return rpc::Residences();
}

Task<Status> PeerDirectory::write_file() {
  rpc::Residences all;
  *all.mutable_own() = own_;
  for (const auto& [node, known] : known_)
    if (!member_->cluster.removed(node)) (*all.mutable_others())[node.value] = known.stored;
  const Bytes content = all.SerializeAsString();
  Bytes bytes;
  ByteWriter(bytes).u64_le(xxh3(content));
  bytes += content;
  Disk& disk = member_->ports.disk;
  const std::string draft = std::string(file_name) + ".new";
  (void)co_await remove(disk, draft);
  CO_TRY(const auto file, co_await open(disk, draft, OpenMode::create));
  CO_TRY_STATUS(co_await append(*file, std::move(bytes)));
  CO_TRY_STATUS(co_await sync(*file));
  CO_TRY_STATUS(co_await rename(disk, draft, file_name));
  co_return co_await sync_directory(disk, "");
}

Task<void> PeerDirectory::save() {
  while (is_saving_) co_await sleep_for(unfinished_save_poll);
  if (member_ == nullptr || !(has_unsaved_lives_ || has_unsaved_log_ends_)) co_return;
  has_unsaved_lives_ = has_unsaved_log_ends_ = false;
  is_saving_ = true;
  const Status written = co_await write_file();
  is_saving_ = false;
  if (written) co_return;
  has_unsaved_log_ends_ = true;
  member_->options.log.warning("the file {} is not written: {}", file_name, written.error().message);
}

Task<void> PeerDirectory::keep_saving() {
  while (true) {
    if (!has_unsaved_lives_) (void)co_await with_timeout(save_log_ends_every, woken(changed_));
    co_await save();
  }
}

Task<void> PeerDirectory::begin(Member& member, const Seeds& seeds) {
  member_ = &member;
  for (const NodeInfo& node : seeds.nodes) seeds_[node.id] = node.rpc_address();
  const Address address = seeds_.at(member.options.self);
  const rpc::Residences found = co_await load();
  for (const auto& [node, stored] : found.others()) known_[NodeId{node}].stored = stored;
  own_ = next_residence(found.own(), member.wal().found_end().value, address, member.ports.random);
  if (found.has_own() && address_of(found.own()) != address) {
    member.options.log.info("has moved from {} to {}", address_of(found.own()).to_string(), address.to_string());
    has_moved_ = true;
    shy_until_ = executor_.now() + shyness_after_move;
  }
  has_unsaved_lives_ = true;
  co_await save();
  tasks_.spawn(keep_saving());
}

void PeerDirectory::stop() {
  tasks_.cancel();
  member_ = nullptr;
}

const rpc::Acquaintance& PeerDirectory::stored_of(NodeId node) const {
  const auto known = known_.find(node);
  return known == known_.end() ? rpc::Acquaintance::default_instance() : known->second.stored;
}

/// Every address that this node has for the other one.
std::vector<Address> PeerDirectory::addresses_of(NodeId node) const {
  std::vector<Address> addresses;
  if (known_.contains(node)) addresses.push_back(address_of(stored_of(node).residence()));
  if (const auto seed = seeds_.find(node); seed != seeds_.end()) add_once(addresses, seed->second);
  if (const NodeInfo* info = member_->cluster.node(node)) add_once(addresses, info->rpc_address());
  return addresses;
}

/// If this node belongs to a copied cluster, the originals are at the former addresses. So the copies get some time to
/// meet one another first, and a node with a name is looked for nowhere else.
std::optional<Address> PeerDirectory::route(NodeId node, const Address& given, uint32_t failures) const {
  if (member_ == nullptr) return given;
  std::vector<Address> candidates;
  if (const auto known = known_.find(node); known != known_.end() && known->second.is_fresh)
    candidates.push_back(address_of(known->second.stored.residence()));
  const auto seed = seeds_.find(node);
  if (seed != seeds_.end()) add_once(candidates, seed->second);
  if (const auto hint = hints_.find(node); hint != hints_.end()) add_once(candidates, hint->second);
  const bool has_name = seed != seeds_.end() && !is_ip_literal(seed->second.host);
  if (!has_name && executor_.now() >= shy_until_) {
    for (const Address& address : addresses_of(node)) add_once(candidates, address);
    add_once(candidates, given);
  }
  if (candidates.empty()) return std::nullopt;
  return candidates[failures % candidates.size()];
}

bool PeerDirectory::is_at_home(NodeId node, const Address& address) const {
  if (member_ == nullptr) return true;
  if (known_.contains(node)) return address_of(stored_of(node).residence()) == address;
  return contains(addresses_of(node), address);
}

void PeerDirectory::introduce(rpc::Header& hello, NodeId to) const {
  if (member_ == nullptr) return;
  *hello.mutable_residence() = own_;
  hello.set_is_fenced(is_fenced());
  hello.set_known_disk(stored_of(to).residence().disk());
}

/// Whether both nodes know the other's id with another disk, as in two clusters of the same name.
bool PeerDirectory::is_foreign(const rpc::Header& hello) const {
  const uint64_t known_disk = stored_of(NodeId{hello.node()}).residence().disk();
  return known_disk != 0 && known_disk != hello.residence().disk() && hello.known_disk() != 0 &&
         hello.known_disk() != own_.disk();
}

Status PeerDirectory::refuse(NodeId node, const rpc::Residence& claimed, std::string_view why) {
  const std::string message = fmt::format("the process at {} is not admitted as {}: {}",
                                          address_of(claimed).to_string(), member_->cluster.name_of(node), why);
  if (std::exchange(refused_[node], claimed.life()) != claimed.life()) member_->options.log.warning("{}", message);
  return fail(ErrorCode::unauthorized, "{}", message);
}

Status PeerDirectory::admit(const rpc::Header& hello) {
  const NodeId node{hello.node()};
  if (member_ == nullptr) return {};
  if (is_fenced()) return fail(ErrorCode::unavailable, "another process runs as node {}", member_->options.self);
  if (!hello.has_residence()) return {};  // its log is damaged, and it only waits for a caller
  const rpc::Residence& claimed = hello.residence();
  const auto take = [&]() -> Status {
    if (hello.is_fenced()) {
      // Otherwise this life would outdate the one that has replaced it.
      if (stored_of(node).residence().life() == claimed.life()) has_unsaved_lives_ |= known_.erase(node) > 0;
      return fail(ErrorCode::unavailable, "another process runs as node {}", node);
    }
    accept(node, claimed);
    for (const auto& [other, hint] : hello.hints()) hints_[NodeId{other}] = address_of(hint);
    return Status();
  };
  if (is_at_home(node, address_of(claimed)) || member_->options.defects.has(defect::count_every_copy)) return take();
  if (is_foreign(hello)) return refuse(node, claimed, "it belongs to another cluster of the same name");
  if (is_outdated(claimed, stored_of(node))) return refuse(node, claimed, "it runs on an outdated copy of its data");
  std::vector<Address> witnesses = witnesses_of_move(node);
  if (witnesses.empty()) return take();
  if (checked_.size() < moves_checked_max && checked_.emplace(node, claimed.life()).second)
    tasks_.spawn(check_move(node, claimed, std::move(witnesses)));
  return fail(ErrorCode::unavailable, "the new address of node {} is being checked", node);
}

/// The mover's former addresses first, where it may still run.
std::vector<Address> PeerDirectory::witnesses_of_move(NodeId mover) const {
  std::set<NodeId> nodes;
  for (const auto& [node, known] : known_) nodes.insert(node);
  for (const auto& [node, address] : seeds_) nodes.insert(node);
  for (const NodeInfo* node : member_->cluster.all_nodes()) nodes.insert(node->id);
  std::vector<Address> witnesses = addresses_of(mover);
  for (const NodeId node : nodes) {
    if (witnesses.size() >= move_witnesses_max) break;
    if (node == member_->options.self || member_->cluster.removed(node)) continue;
    for (const Address& address : addresses_of(node)) add_once(witnesses, address);
  }
  return witnesses;
}

/// The question is a HELLO that expects no node, and the answer is a HELLO too.
Task<Result<rpc::Header>> PeerDirectory::ask(Address to, rpc::Header question) {
  constexpr size_t answer_read_bytes = 4096;
  CO_TRY(const auto stream, co_await asterism::connect(within_, to));
  CO_TRY_STATUS(co_await write(*stream, encode_rpc_head(question, {})));
  RpcFrameDecoder decoder;
  RpcFrame frame;
  for (bool is_whole = false; !is_whole;) {
    CO_TRY_STATUS(co_await receive(*stream, decoder.input(), answer_read_bytes));
    CO_TRY(is_whole, decoder.next(frame));
  }
  co_return frame.header;
}

Task<void> PeerDirectory::check_move(NodeId node, rpc::Residence claimed, std::vector<Address> witnesses) {
  rpc::Header question;
  question.set_kind(rpc::Header::HELLO);
  question.set_cluster(member_->options.cluster_name);
  question.set_node(member_->options.self.value);
  question.set_level(newest_feature_level);
  *question.mutable_residence() = own_;
  question.set_mover(node.value);
  *question.mutable_moves_to() = claimed;
  std::optional<Address> objector;
  const auto hear = [&](Address witness) -> Task<void> {
    const Result<rpc::Header> answer = co_await with_timeout(objection_limit, ask(witness, question));
    if (!answer || answer->cluster() != question.cluster()) co_return;
    // A node whose log is damaged has no residence, but shows that the member still runs.
    if (answer->has_residence() ? !answer->objects() : answer->node() != node.value) co_return;
    objector = witness;
    const auto known = known_.find(node);
    const bool is_own_peer = known != known_.end() && known->second.is_fresh;
    if (!is_own_peer || known->second.stored.residence().life() != answer->residence().life()) co_return;
    note_copy(known->second.stored, claimed);
    has_unsaved_lives_ = true;
    changed_.wake_all();
  };
  TaskGroup asking(executor_);
  for (const Address& witness : witnesses) asking.spawn(hear(witness));
  co_await asking.join();
  if (objector) {
    (void)refuse(node, claimed, fmt::format("the node at {} knows it for a copy", objector->to_string()));
    co_await sleep_for(objection_lasts);
  } else if (!is_outdated(claimed, stored_of(node))) {  // another life may have been admitted meanwhile
    member_->options.log.info("node {} is at {} now", node, address_of(claimed).to_string());
    accept(node, claimed);
    member_->rpc.set_peer(node, address_of(claimed));
    member_->rpc.reset(node);
  }
  checked_.erase({node, claimed.life()});
}

bool PeerDirectory::objects(const rpc::Header& question) const {
  if (member_ == nullptr || question.mover() == 0 || is_fenced()) return false;
  const NodeId asker{question.node()}, mover{question.mover()};
  // The nodes of a copied cluster may admit one another.
  if (asker == member_->options.self || is_outdated(question.residence(), stored_of(asker))) return false;
  if (const auto known = known_.find(asker); known != known_.end()) {
    const std::optional<Instant>& heard_at = known->second.heard_at;
    const bool runs_at_home = heard_at && executor_.now() - *heard_at < heartbeat_lasts;
    if (runs_at_home && !is_at_home(asker, address_of(question.residence()))) return false;
  }
  if (mover == member_->options.self) return question.moves_to().life() != own_.life();
  return is_outdated(question.moves_to(), stored_of(mover));
}

void PeerDirectory::accept(NodeId node, const rpc::Residence& claimed) {
  Known& known = known_[node];
  known.is_fresh = true;
  if (known.stored.residence().life() == claimed.life()) return;
  settle(known.stored, claimed);
  has_unsaved_lives_ = true;
  changed_.wake_all();
}

void PeerDirectory::add_hints(rpc::Header& hello) const {
  for (const auto& [node, known] : known_) {
    if (hello.hints().size() == address_hints_max) return;
    if (!known.is_fresh) continue;
    rpc::Residence& hint = (*hello.mutable_hints())[node.value];
    hint.set_host(known.stored.residence().host());
    hint.set_port(known.stored.residence().port());
  }
}

void PeerDirectory::note_answer(const rpc::Header& hello) {
  if (member_ == nullptr) return;
  was_admitted_ |= hello.error_code() == 0;
  const bool is_refused = hello.error_code() == static_cast<uint32_t>(ErrorCode::unauthorized);
  // A node that was down during a move still admits the process at the old address, so that one must step back itself.
  // A node that has moved may belong to a copied cluster, which the originals refuse.
  const NodeId node{hello.node()};
  const rpc::Residence& known = stored_of(node).residence();
  const bool is_own_peer =
      known.disk() == hello.residence().disk() && address_of(known) == address_of(hello.residence());
  if (is_refused && is_own_peer && !has_moved_) fenced_until_ = executor_.now() + fence_lasts;
  if (was_admitted_ && !is_fenced()) return refusal_.clear();
  if (!is_refused) return;
  if (refusal_.empty()) member_->options.log.warning("node {} says: {}", hello.node(), hello.error_message());
  refusal_ = hello.error_message();
}

bool PeerDirectory::counts(NodeId node, uint64_t life) const {
  if (member_ == nullptr || life == 0 || member_->options.defects.has(defect::count_every_copy)) return true;
  return !is_fenced() && stored_of(node).residence().life() == life;
}

uint64_t PeerDirectory::own_log_end() const { return member_ == nullptr ? 0 : member_->wal().durable_end().value; }

void PeerDirectory::note_log_end(NodeId node, uint64_t life, uint64_t log_end) {
  const auto found = known_.find(node);
  if (member_ == nullptr || found == known_.end() || found->second.stored.residence().life() != life) return;
  Known& known = found->second;
  known.heard_at = executor_.now();
  if (log_end <= known.stored.log_end() || member_->options.defects.has(defect::ignore_log_ends)) return;
  known.stored.set_log_end(log_end);
  has_unsaved_log_ends_ = true;
}

}  // namespace asterism
