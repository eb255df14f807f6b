#include "cli/cluster/replacement.h"

#include "engine/runtime/real/core.h"
#include "engine/runtime/real/disk_usage.h"
#include "engine/runtime/real/files.h"
#include "engine/runtime/real/system_file.h"
#include "front/command/run_program.h"
#include "front/service/loaded_state.h"

namespace asterism {
namespace {

Status remove_trees(std::vector<std::string> paths) {
  paths.insert(paths.begin(), {"-rf", "--"});
  return run_program("/bin/rm", std::move(paths));
}

Status copy_tree(const std::string& from, const std::string& to) {
  return run_program("/bin/cp", {"--archive", "--reflink=auto", "--no-target-directory", "--", from, to});
}

/// The folder itself stays, since it may be a mount point. A missing one is empty.
Status empty_folder(const std::string& folder) {
  if (!file_exists(folder)) return {};
  TRY(std::vector<std::string> entries, list_folder(folder));
  std::erase(entries, "lost+found");
  for (std::string& entry : entries) entry.insert(0, folder + "/");
  TRY_STATUS(remove_trees(std::move(entries)));
  return sync_folder(folder);
}

/// Adds up what copies will take on each file system.
class RoomCheck {
 public:
  /// `bytes` is negative for what is removed first. Errors: no_space, once the sum exceeds the room of `folder`; io.
  Status add(const std::string& folder, int64_t bytes) {
    TRY(const FileSystemRoom room, room_of(folder));
    const int64_t needed = needed_[room.device] += bytes;
    if (needed <= static_cast<int64_t>(room.free_bytes)) return {};
    return fail(ErrorCode::no_space, "the copy needs at least {} MiB more, and the disk of {} has {} MiB free",
                needed >> 20, folder, room.free_bytes >> 20);
  }

 private:
  std::map<uint64_t, int64_t> needed_;  // by device
};

std::string folder_in_state(const std::string& state_folder, const NodeConfig& node) {
  return fmt::format("{}/{}-{}", state_folder, node.id, node.name);
}

/// Nodes that joined later have no cluster to join any more.
Status make_all_founders(std::vector<NodeConfig> firsts) {
  std::vector<MemberConfig> seeds;
  for (const NodeConfig& node : with_further_nodes(firsts)) seeds.push_back(node.as_member());
  std::ranges::sort(seeds, {}, &MemberConfig::id);
  for (NodeConfig& first : firsts) {
    if (first.seeds == seeds && !first.joined) continue;
    first.seeds = seeds;
    first.joined = false;
    TRY_STATUS(save_node_config(first));
  }
  return {};
}

}  // namespace

Status check_none_runs_elsewhere(const std::vector<NodeConfig>& firsts) {
  for (const NodeConfig& node : with_further_nodes(firsts)) {
    if (running_process(node)) continue;
    const Result<FileLock> lock = FileLock::acquire(node.data_folder + "/node.lock");
    if (!lock && lock.error().code == ErrorCode::already_exists)
      return fail(ErrorCode::already_exists,
                  "{} runs in another container or on another machine: run the command there", node.name);
  }
  return {};
}

Status check_room_to_save(const std::string& data) {
  TRY(const std::vector<NodeConfig> firsts, nodes_of_cluster(data));
  const std::string target = file_exists(states_folder(data)) ? states_folder(data) : data;
  RoomCheck room;
  TRY_STATUS(room.add(target, -static_cast<int64_t>(disk_bytes_in(states_folder(data) + "/.draft"))));
  for (const NodeConfig& node : with_further_nodes(firsts))
    TRY_STATUS(room.add(target, static_cast<int64_t>(disk_bytes_in(node.data_folder + "/data"))));
  return {};
}

Status check_room_to_load(const std::string& data, const std::string& name) {
  TRY(const std::vector<NodeConfig> firsts, nodes_of_cluster(data));
  const std::vector<NodeConfig> nodes = with_further_nodes(firsts);
  const auto target_of = [](const NodeConfig& node) {
    return file_exists(node.data_folder + "/data") ? node.data_folder + "/data" : node.data_folder;
  };
  RoomCheck room;
  for (const NodeConfig& node : nodes)
    TRY_STATUS(room.add(target_of(node), -static_cast<int64_t>(disk_bytes_in(node.data_folder + "/data"))));
  for (const NodeConfig& node : nodes) {
    const uint64_t saved_bytes = disk_bytes_in(folder_in_state(states_folder(data) + "/" + name, node));
    TRY_STATUS(room.add(target_of(node), static_cast<int64_t>(saved_bytes)));
  }
  return {};
}

Status save_state(const std::string& data, const std::string& name) {
  TRY(const std::vector<NodeConfig> firsts, nodes_of_cluster(data));
  const std::string folder = states_folder(data) + "/" + name, draft = states_folder(data) + "/.draft";
  TRY_STATUS(remove_trees({draft}));
  TRY_STATUS(make_private_folder(draft));
  for (const NodeConfig& node : with_further_nodes(firsts)) {
    const Status copied = copy_tree(node.data_folder + "/data", folder_in_state(draft, node));
    // The nodes need the room to start again.
    if (!copied) (void)remove_trees({draft});
    TRY_STATUS(copied);
  }
  TRY_STATUS(sync_file_system(draft));
  // A state that is half deleted must not have a name.
  const std::string former = states_folder(data) + "/.former";
  TRY_STATUS(remove_trees({former}));
  if (file_exists(folder)) TRY_STATUS(rename_path(folder, former));
  TRY_STATUS(rename_path(draft, folder));
  TRY_STATUS(sync_folder(states_folder(data)));
  return remove_trees({former});
}

Status check_state(const std::string& data, const std::string& name) {
  const std::string folder = states_folder(data) + "/" + name;
  const auto saved = list_folder(folder);
  if (!saved) return fail(ErrorCode::not_found, "{} has no state {}: see asterism state list", data, name);
  TRY(const std::vector<NodeConfig> firsts, nodes_of_cluster(data));
  const std::vector<NodeConfig> nodes = with_further_nodes(firsts);
  const auto is_saved = [&](const NodeConfig& node) { return file_exists(folder_in_state(folder, node)); };
  if (saved->size() == nodes.size() && std::ranges::all_of(nodes, is_saved)) return {};
  return fail(ErrorCode::invalid_argument, "the state {} was saved with other nodes than the cluster has now", name);
}

Status replace_data(const std::string& data, const std::string& state) {
  TRY(const std::vector<NodeConfig> firsts, read_cluster(data));
  const std::vector<NodeConfig> nodes = with_further_nodes(firsts);
  TRY_STATUS(write_file(unfinished_path(data), state));
  for (const NodeConfig& node : nodes) {
    TRY_STATUS(empty_folder(node.data_folder + "/data"));
    TRY_STATUS(remove_trees({node.data_folder + "/node.served", node.data_folder + "/node.volume"}));
  }
  if (state.empty()) {
    TRY_STATUS(make_all_founders(firsts));
    for (const NodeConfig& node : nodes) TRY_STATUS(sync_folder(node.data_folder));
  } else {
    const Bytes time_of_load = encode_time_of_load(RealCore().clock().wall_now());
    for (const NodeConfig& node : nodes) {
      const std::string folder = node.data_folder + "/data";
      TRY_STATUS(copy_tree(folder_in_state(states_folder(data) + "/" + state, node), folder));
      TRY_STATUS(write_file(folder + "/" + loaded_state_file, time_of_load));
      TRY_STATUS(sync_file_system(folder));
    }
    TRY_STATUS(sync_file_system(data));
  }
  TRY_STATUS(remove_file(unfinished_path(data)));
  return sync_folder(data);
}

Status finish_replacement(const std::string& data) {
  if (!file_exists(unfinished_path(data))) return {};
  TRY(const std::string state, read_file(unfinished_path(data)));
  TRY(const std::vector<NodeConfig> firsts, read_cluster(data));
  for (const NodeConfig& node : with_further_nodes(firsts))
    if (running_process(node))
      return fail(ErrorCode::already_exists, "{} runs on data that is not complete: stop it with asterism down",
                  node.name);
  TRY_STATUS(check_none_runs_elsewhere(firsts));
  if (!state.empty()) TRY_STATUS(check_state(data, state));
  return replace_data(data, state);
}

}  // namespace asterism
