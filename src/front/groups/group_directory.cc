#include "front/groups/group_directory.h"

#include "engine/runtime/timeout.h"
#include "front/groups/replay.h"

namespace asterism::group_set {

static Splits splits_of(const GroupSet::Options& options) {
  const uint32_t first_root = options.groups - options.splitting;
  return {.roots = options.splitting,
          .first_root = first_root,
          .added_base = options.has_node_groups ? Splits::behind_nodes : first_root};
}

DirectorySection::DirectorySection(Member& member, const GroupSet::Options& options)
    : member_(member), options_(options), splits_(splits_of(options)) {
  own_layout_.set_groups(options.groups);
  own_layout_.set_hash(Layout::XXH3_MODULO);
  member.metadata.state().add_section(options.name, *this);
}

Status DirectorySection::check_layout(const Layout& layout) const {
  if (ids_.empty()) return {};
  if (layout.groups() == stored_layout_.groups() && layout.hash() == stored_layout_.hash()) return {};
  return fail(ErrorCode::unsupported, "{} is stored in {} groups by hash {}, and this program uses {} by hash {}",
              options_.name, stored_layout_.groups(), static_cast<int>(stored_layout_.hash()), layout.groups(),
              static_cast<int>(layout.hash()));
}

std::vector<uint32_t> DirectorySection::numbers() const {
  std::vector<uint32_t> all;
  for (const auto& [number, id] : ids_)
    if (splits_.index_of(number) != count()) all.push_back(number);
  return all;
}

uint32_t DirectorySection::depth_of(uint32_t number) const {
  const std::optional<uint32_t> index = splits_.index_of(number);
  return index ? splits_.depth_of(*index, count()) : 0;
}

Task<Status> DirectorySection::publish(uint32_t count, Instant deadline) {
  Create command;
  *command.mutable_layout() = own_layout_;
  command.set_count(count);
  co_return co_await member_.metadata.propose_idempotent(options_.name, command.SerializeAsString(), deadline);
}

Task<Status> DirectorySection::await_split(uint32_t number, uint32_t depth, Instant deadline) {
  while (depth_of(number) <= depth)
    if (!co_await with_deadline(deadline, woken(published_)))
      co_return fail(ErrorCode::timeout, "group {} has split, and the metadata does not say so yet", number);
  co_return Status{};
}

Task<Result<ShardId>> DirectorySection::find_or_create(uint32_t number, Instant deadline) {
  ASSERT(number < options_.groups + options_.further || options_.has_node_groups || splits_.index_of(number));
  CO_TRY_STATUS(check_layout(own_layout_));
  if (!ids_.contains(number)) CO_TRY_STATUS(co_await with_deadline(deadline, create(number, deadline)));
  const auto found = ids_.find(number);
  if (found == ids_.end()) co_return fail(ErrorCode::unavailable, "this node does not know group {} yet", number);
  co_return found->second;
}

Task<Status> DirectorySection::create(uint32_t number, Instant deadline) {
  Semaphore& creating = creating_.try_emplace(number, 1).first->second;
  const Semaphore::Permit turn = co_await creating.acquire();
  if (ids_.contains(number)) co_return check_layout(own_layout_);
  Create command;
  *command.mutable_layout() = own_layout_;
  command.set_number(number);
  for (const NodeId node : member_.down_for_placement()) command.add_down(node.value);
  co_return co_await member_.metadata.propose_idempotent(options_.name, command.SerializeAsString(), deadline);
}

Result<Bytes> DirectorySection::apply(uint64_t index, BytesView command) {
  TRY_STATUS(group_replay::check_section(member_.cluster, options_.name));
  Create create;
  TRY_STATUS(parse_into(command, create));
  TRY_STATUS(check_layout(create.layout()));
  if (create.count() != 0) {
    note_count(create.count());
    return Bytes{};
  }
  if (ids_.contains(create.number())) return Bytes{};
  stored_layout_ = create.layout();
  TRY(const ShardId id, place(create, index));
  ids_[create.number()] = id;
  return Bytes{};
}

void DirectorySection::note_count(uint32_t count) {
  if (count <= count_) return;
  count_ = count;
  published_.wake_all();
  if (options_.on_growth) options_.on_growth();
}

Result<ShardId> DirectorySection::place(const Create& create, uint64_t index) {
  const std::string scope = options_.name + "/";
  const uint32_t number = create.number();
  if (number < create.layout().groups() + options_.further || splits_.index_of(number)) {
    std::vector<NodeId> down;
    for (const uint32_t node : create.down()) down.push_back(NodeId{node});
    return member_.cluster.create_groups(scope, number, 1, GroupSet::replicas, index, down).front();
  }
  if (!options_.has_node_groups) return fail(ErrorCode::invalid_argument, "there is no group {}", number);
  const std::vector<NodeId> only{NodeId{number - create.layout().groups()}};
  TRY_STATUS(member_.cluster.check_assignment(only));
  return member_.cluster.create_assigned_groups(scope, number, {only}, index).front();
}

Bytes DirectorySection::snapshot() const {
  if (ids_.empty()) return {};  // a program without the service can read the metadata
  Directory directory;
  *directory.mutable_layout() = stored_layout_;
  directory.set_count(count_);
  for (const auto& [number, id] : ids_) {
    Directory::Group& group = *directory.add_groups();
    group.set_number(number);
    group.set_id(id.value);
  }
  return directory.SerializeAsString();
}

Status DirectorySection::restore(BytesView snapshot) {
  Directory directory;
  TRY_STATUS(parse_into(snapshot, directory));
  stored_layout_ = directory.layout();
  note_count(directory.count());
  ids_.clear();
  for (const Directory::Group& group : directory.groups()) ids_[group.number()] = ShardId{group.id()};
  return {};
}

}  // namespace asterism::group_set
