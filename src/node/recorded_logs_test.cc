// Replays the Raft logs that released programs have recorded (tests/recorded/README.md).
#include <gtest/gtest.h>
#include <zstd.h>

#include <filesystem>
#include <fstream>

#include "engine/cluster/metadata.pb.h"
#include "engine/group/stored_map.h"
#include "front/service/services.h"
#include "front/service/test_service_member.h"
#include "services/tables/schema/schema.h"

namespace asterism::recorded_logs_test {

using Contents = std::map<Bytes, Bytes>;

/// Only the keeper knows how each service makes its machines. An explicit instantiation may name a private member.
const GroupKeeper::Machines* machines_of(const GroupKeeper& keeper, const GroupInfo& group);
template <auto method>
struct KeeperAccess {
  friend const GroupKeeper::Machines* machines_of(const GroupKeeper& keeper, const GroupInfo& group) {
    return (keeper.*method)(group);
  }
};
template struct KeeperAccess<&GroupKeeper::machines_of>;

/// Empty if the file is missing or damaged.
Bytes decompress(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  const Bytes packed(std::istreambuf_iterator<char>(file), {});
  const uint64_t size = ZSTD_getFrameContentSize(packed.data(), packed.size());
  if (size >= ZSTD_CONTENTSIZE_ERROR) return {};
  Bytes bytes(size, '\0');
  return ZSTD_decompress(bytes.data(), bytes.size(), packed.data(), packed.size()) == size ? bytes : Bytes();
}

std::string printable(BytesView bytes, size_t from = 0) {
  constexpr size_t shown_bytes = 1000;
  std::string text = from > 0 ? "…" : "";
  for (const unsigned char byte : bytes.substr(from, shown_bytes))
    text += byte >= ' ' && byte <= '~' ? std::string(1, static_cast<char>(byte)) : fmt::format("\\x{:02x}", byte);
  return bytes.size() > from + shown_bytes ? text + "…" : text;
}

/// The error shows both from shortly before their first difference.
Status check_same(std::string_view what, BytesView recorded, BytesView replayed) {
  constexpr size_t context_bytes = 200;
  if (recorded == replayed) return {};
  const auto same = static_cast<size_t>(std::ranges::mismatch(recorded, replayed).in1 - recorded.begin());
  const size_t from = same - std::min(same, context_bytes);
  return fail(ErrorCode::corrupt, "{} differs\n  recorded: {}\n  replayed: {}", what, printable(recorded, from),
              printable(replayed, from));
}

Status check_contents(const Contents& recorded, const Contents& replayed) {
  const auto [old, now] = std::ranges::mismatch(recorded, replayed);
  if (old == recorded.end() && now == replayed.end()) return {};
  if (now == replayed.end() || (old != recorded.end() && old->first < now->first))
    return fail(ErrorCode::corrupt, "the key {} is missing", printable(old->first));
  if (old == recorded.end() || now->first < old->first)
    return fail(ErrorCode::corrupt, "the key {} was not recorded", printable(now->first));
  return check_same("the value of " + printable(old->first), old->second, now->second);
}

/// Protobuf writes the items of a map in any order. Sections that have maps are compared with their bytes sorted.
Contents sections_of(const Bytes& snapshot) {
  meta::Snapshot parsed;
  EXPECT_TRUE(parsed.ParseFromString(snapshot));
  Contents sections;
  for (const auto& [name, section] : parsed.sections()) {
    sections[name] = section;
    if (name == "cluster" || name == "schema" || name == "access" || name == "log") std::ranges::sort(sections[name]);
  }
  return sections;
}

/// A member with all services that never starts, so that its machines get the recorded entries and no others.
class Replayer final : public TestServiceMember {
 public:
  Replayer(sim::Machine& on, BytesView recording) : TestServiceMember(on) { boot(run(recording)); }
  ~Replayer() override {
    halt();
    while (!services_.empty()) services_.pop_back();
  }

  std::optional<Status> verdict;

 private:
  struct Group {
    std::string name;
    group::StateMachine* machine = nullptr;
    Contents recorded{};
  };

  Task<Status> run(BytesView recording) {
    CO_TRY_STATUS(co_await open());
    metadata.state().add_section(tables::Schema::section_name, schema_);
    context().memory_bytes = 64 << 20;
    for (const ServiceDescriptor& service : all_services())
      if (!service.required) services_.push_back(service.make(context()));
    groups_[metadata_shard] = {.name = "the metadata log", .machine = &metadata};
    verdict = replay(recording);
    co_return Status();
  }

  Status replay(BytesView recording) {
    ByteReader in(recording);
    while (!in.at_end()) {
      TRY(Group* const group, find_or_open(ShardId{static_cast<uint32_t>(in.varint())}));
      group::Entry entry;
      entry.index.value = in.varint();
      entry.term.value = in.varint();
      entry.payload = Bytes(in.sized());
      Status same = replay_entry(*group, entry, in);
      if (in.failed()) return fail(ErrorCode::corrupt, "the recording is malformed");
      if (!same)
        return fail(ErrorCode::corrupt, "entry {} of {}: {}\n  entry:    {}", entry.index, group->name,
                    same.error().message, printable(entry.bytes()));
    }
    return {};
  }

  /// The recorded metadata log has created the group before its first entry.
  Result<Group*> find_or_open(ShardId id) {
    if (groups_.contains(id)) return &groups_[id];
    const GroupInfo* info = cluster.groups().find(id);
    const GroupKeeper::Machines* machines = info != nullptr ? machines_of(keeper, *info) : nullptr;
    if (machines == nullptr) return fail(ErrorCode::not_found, "no service has group {}", id);
    group::StateMachine& machine = machines->open(*info);
    machine.stored_map()->begin();
    TRY_STATUS(machine.restore({}));
    return &(groups_[id] = {.name = fmt::format("group {} of {}", info->number, info->scope), .machine = &machine});
  }

  /// `in` stands at the entry's recorded outcome.
  static Status replay_entry(Group& group, const group::Entry& entry, ByteReader& in) {
    const Result<Bytes> outcome = group.machine->apply(entry);
    group::StoredMap* map = group.machine->stored_map();
    if (map != nullptr) map->commit(entry.index);
    const Bytes replayed =
        outcome ? "ok " + *outcome
                : fmt::format("error {} {}", static_cast<int>(outcome.error().code), outcome.error().message);
    TRY_STATUS(check_same("the reply", in.sized(), replayed));

    const bool has_contents = in.u8() != 0;
    if (!has_contents) return {};
    for (uint64_t left = in.varint(); left > 0 && !in.failed(); --left) group.recorded.erase(Bytes(in.sized()));
    for (uint64_t left = in.varint(); left > 0 && !in.failed(); --left) {
      const Bytes key(in.sized());
      group.recorded[key] = in.sized();
    }
    if (map == nullptr) return check_contents(sections_of(group.recorded[""]), sections_of(group.machine->snapshot()));
    Contents contents;
    const auto keep = [&](BytesView key, BytesView value) { return contents.emplace(key, value).second; };
    TRY_STATUS(map->scan({}, "\xff\xff", keep));
    return check_contents(group.recorded, contents);
  }

  tables::Schema schema_{cluster};
  std::vector<std::unique_ptr<Service>> services_;
  std::map<ShardId, Group> groups_;
};

void expect_same_replay(const std::string& path) {
  const Bytes recording = decompress(path);
  ASSERT_FALSE(recording.empty()) << path;
  sim::Simulation simulation(1);
  sim::Machine& machine = simulation.add_machine({});
  machine.set_process([&](sim::Machine& on) { return std::make_unique<Replayer>(on, recording); });
  machine.start();
  const auto replayer = [&] { return static_cast<Replayer*>(machine.process()); };
  ASSERT_TRUE(simulation.run_until([&] { return replayer() != nullptr && replayer()->verdict; }, 60s)) << path;
  const Status& verdict = *replayer()->verdict;
  if (!verdict) ADD_FAILURE() << path << ": " << verdict.error().message;
}

TEST(RecordedLogs, GiveTheRecordedRepliesAndContents) {
  size_t recordings = 0;
  for (const auto& file : std::filesystem::recursive_directory_iterator("tests/recorded")) {
    if (file.path().extension() != ".zst") continue;
    expect_same_replay(file.path());
    ++recordings;
  }
  EXPECT_GT(recordings, 0U);
}

}  // namespace asterism::recorded_logs_test
