#include "simulator/disk_damage.h"

#include "engine/runtime/sim/empty_folder.h"

#include "engine/storage/record.h"

namespace asterism::simulation {

constexpr Duration down_most = 2s;
constexpr double emptied_share = 0.25;
/// Those of tables, of the state of groups, of topics and of files. The write-ahead log has its own way.
constexpr const char* flipped_folders[] = {"store/", "state/", "log/", "files/"};

static Bytes content_of(sim::FileStore& store, const std::string& path) {
  return store.read(*store.find(path).value(), 0, UINT32_MAX).value();
}

/// Where the records of a segment begin and end that no mark calls durable. Both are equal if there are none.
static std::pair<uint64_t, uint64_t> unmarked_records(BytesView segment) {
  const auto header = SegmentHeader::decode(segment);
  if (!header) return {};
  uint64_t begin = segment_header_bytes, end = segment_header_bytes;
  for (uint64_t at = segment_header_bytes;;) {
    const Position position{header->base.value + at};
    const Decoded decoded = decode_record(segment.substr(at), header->log_id, position);
    if (decoded.outcome != DecodeOutcome::whole) return {begin, std::max(begin, end)};
    const auto durable = decode_mark(segment.substr(at), header->log_id, position);
    at += decoded.bytes;
    if (!durable) end = at;
    if (durable && *durable > header->base) begin = durable->value - header->base.value;
  }
}

/// Spares the last batch if no mark follows it: no log can tell damage there from a torn tail
/// (docs/internals/write-ahead-log.md). Returns what flip_random_byte() does.
static std::string flip_in_log(sim::FileStore& store, Random& random) {
  store.connect();
  std::string newest;
  for (const DirectoryEntry& entry : store.list(Member::wal_folder).value_or(std::vector<DirectoryEntry>()))
    if (entry.name.ends_with(".wal")) newest = std::max(newest, "wal/" + entry.name);
  if (newest.empty()) return store.flip_random_byte(random, "wal/");
  const Bytes before = content_of(store, newest);
  std::string place = store.flip_random_byte(random, "wal/");
  const Bytes after = content_of(store, newest);
  const auto [begin, end] = unmarked_records(before);
  for (uint64_t at = begin; at < end; ++at) {
    if (before[at] == after[at]) continue;
    ASSERT(store.corrupt(newest, at, static_cast<uint8_t>(before[at] ^ after[at])).has_value());
    return {};
  }
  return place;
}

DiskDamage::DiskDamage(SimulatedCluster& cluster, Duration mean)
    : cluster_(cluster), mean_(mean), random_(cluster.simulation().stream(78)) {}

void DiskDamage::arm() {
  next_ = cluster_.simulation().after(sim::random_exponential(random_, mean_), [this] {
    strike();
    arm();
  });
}

void DiskDamage::stop() {
  cluster_.simulation().cancel(next_);
  cluster_.simulation().cancel(restart_);
}

/// Also the victim's own earlier loss must have been made good: what it holds may be all that another lost since. And
/// no other node may have damage that was not found yet: once it is, what lies around it is lost too.
bool DiskDamage::others_are_whole(size_t victim) {
  for (size_t i = 0; i < cluster_.nodes(); ++i) {
    if (!cluster_.present(i)) continue;
    Node* node = cluster_.serving(i);
    if (node == nullptr || node->state() != NodeState::serving) return false;
    if (i == victim) continue;
    sim::FileStore& files = cluster_.node_machine(i).disk().store();
    const auto is_damaged = [&](const char* folder) { return files.is_damaged(folder); };
    if (node->raft_host().recovering() || is_damaged("wal/") || std::ranges::any_of(flipped_folders, is_damaged))
      return false;
    if (files.list("files") && emptied_ && *emptied_ != victim) return false;  // pieces are copied minutes later
  }
  return true;
}

void DiskDamage::strike() {
  const size_t victim = cluster_.some_node(random_);
  if (!others_are_whole(victim)) return;
  sim::Machine& machine = cluster_.node_machine(victim);
  machine.crash(random_.chance(0.5) ? sim::Crash::kill : sim::Crash::power);
  sim::FileStore& store = machine.disk().store();
  if (random_.chance(emptied_share)) {
    const std::string folder = random_.chance(0.5) ? Member::wal_folder : "";
    sim::empty_folder(store, folder);
    if (folder.empty()) emptied_ = victim;
    machine.tell(fmt::format("its disk loses everything in '{}'", folder));
  } else {
    const char* folder = flipped_folders[random_.below(std::size(flipped_folders))];
    const std::string place =
        random_.chance(0.7) ? store.flip_random_byte(random_, folder) : flip_in_log(store, random_);
    if (!place.empty()) ++flips_;
    machine.tell(place.empty() ? "its disk stays whole" : "its disk flips a bit of " + place);
  }
  restart_ = cluster_.simulation().after(sim::random_between(random_, 1ms, down_most), [&machine] {
    if (!machine.running()) machine.start();
  });
}

}  // namespace asterism::simulation
