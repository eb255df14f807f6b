// Files as the cluster keeps them: names in a consensus group, large contents in pieces on several nodes.
#pragma once

#include <map>

#include "engine/cluster/spread.h"
#include "services/files/cluster/encryption.h"
#include "services/files/cluster/flat_files.h"
#include "services/files/cluster/open_pieces.h"
#include "services/files/cluster/piece_fragments.h"
#include "services/files/settings.h"

namespace asterism {

struct PieceSpread;

class ClusterWriter;

/// The members that are about to leave for good, and get no copies any more.
std::vector<NodeId> leaving_nodes(const ClusterState& cluster);
/// The other members.
NodePlaces staying_nodes(const ClusterState& cluster);

/// Used by one core.
class ClusterFiles final : public Files {
 public:
  /// Copies of a piece, where nothing else is said and there are nodes for them.
  static constexpr uint8_t copies_unless_told = Names::usual_copies;

  /// The context must outlive it.
  explicit ClusterFiles(ServiceContext& context);
  ~ClusterFiles() override;

  Task<Result<Names::Entry>> find(FileUser user, std::string path) override;
  Task<Result<Names::Page>> list(FileUser user, std::string path, std::string after, size_t max) override;
  Task<Result<std::unique_ptr<FileReader>>> open(FileUser user, std::string path, Range part = {0, 0}) override;
  Task<Result<Names::Attributes>> attributes(FileUser user, std::string path) override;
  Task<Status> check_access(FileUser user, std::string path, uint16_t access) override;
  Task<Result<Summary>> summarize(FileUser user, std::string path) override;
  Task<Result<Names::Quota>> quota(FileUser user, std::string path) override;
  Task<Result<std::shared_ptr<FileWriter>>> create(FileUser user, std::string path, Creation creation) override;
  Task<Result<std::shared_ptr<FileWriter>>> append(FileUser user, std::string path) override;
  Task<Result<std::shared_ptr<FileWriter>>> take_over(FileUser user, uint64_t file) override;
  Task<Status> truncate(FileUser user, std::string path, uint64_t bytes) override;
  Task<Status> concatenate(FileUser user, std::string target, std::vector<std::string> sources) override;
  Task<Result<bool>> is_written(FileUser user, std::string path) override;
  Task<Status> end_lease(FileUser user, std::string path) override;
  Task<Result<std::vector<Written>>> list_written(FileUser user, uint64_t after) override;
  Task<Result<Names::Entry>> edit(FileUser user, std::string path, Edit edit,
                                  std::function<Task<Result<Bytes>>()> next) override;
  Task<Result<Names::Entry>> make(FileUser user, std::string path, New made) override;
  Task<Result<Names::Entry>> link(FileUser user, std::string path, std::string to) override;
  Task<Result<Names::Entry>> clone(FileUser user, std::string path, std::string to) override;
  Task<Status> make_directory(FileUser user, std::string path, uint16_t mode, bool parents) override;
  Task<Status> remove(FileUser user, std::string path, bool recursive, bool keep = false) override;
  Task<Status> rename(FileUser user, std::string from, std::string to, bool replace, bool keep = false) override;
  Task<Status> set_mode(FileUser user, std::string path, uint16_t mode) override;
  Task<Status> set_owner(FileUser user, std::string path, std::string owner, std::string group) override;
  Task<Status> set_times(FileUser user, std::string path, std::optional<WallTime> modified,
                         std::optional<WallTime> accessed) override;
  Task<Status> set_copies(FileUser user, std::string path, uint8_t copies) override;
  Task<Status> set_quota(FileUser user, std::string path, std::optional<uint64_t> names_max,
                         std::optional<uint64_t> bytes_max) override;
  Task<Status> set_attribute(FileUser user, std::string path, std::string name, std::optional<Bytes> value) override;
  Task<Result<Bytes>> read_piece(uint64_t piece, uint64_t offset, size_t size) override;
  Task<std::map<NodeId, Space>> spaces() override;
  Task<Space> space() override;
  Task<Result<Damage>> damage() override;
  std::chrono::minutes trash_kept() const override { return trash_time(context_.settings); }

  /// Also a hidden one (Names::is_hidden_attribute).
  Task<Status> set_any_attribute(FileUser user, std::string path, std::string name, std::optional<Bytes> value);

  /// Before the node starts. A change of a flat bucket's owner, mode or attributes completes after `recall` has.
  void on_flat_change(std::function<Task<void>()> recall) { recall_flat_ = std::move(recall); }
  /// Likewise. It must outlive every call.
  void set_flat_files(FlatFiles& flat) { flat_files_ = &flat; }

  // For its writers.

  NamesClient& names() { return names_; }
  PieceOwners& piece_owners() { return piece_owners_; }
  PieceNetwork& pieces() { return pieces_; }
  PieceFragments& fragments() { return fragments_; }
  ContentKeys& content_keys() { return content_keys_; }
  OpenPieces& open_pieces() { return open_pieces_; }
  ServiceContext& context() { return context_; }
  /// The names give out the ids of all owners. Errors: unavailable, timeout.
  Task<Result<uint64_t>> take_piece_id(uint32_t owner);
  /// An empty piece on nodes that are up, this one among them; on those to be avoided, and on one that leaves the
  /// cluster, only where there are no others.
  /// Errors: unavailable.
  Task<Result<std::shared_ptr<PieceWriter>>> begin_piece(uint8_t copies, std::vector<NodeId> avoided,
                                                         uint32_t owner = 0);
  /// What the names are told of a piece that is whole.
  Task<Result<files::proto::Piece>> finish_piece(PieceWriter& writer, uint8_t copies);
  /// Of a piece that a quota kept out of its file no copy stays.
  void drop_refused(const Error& error, const files::proto::Piece& piece);
  /// By file and writer.
  using Writers = std::map<std::pair<uint64_t, uint64_t>, ClusterWriter*>;
  Writers& writers() { return writers_; }
  /// The task continues after its caller is gone.
  void run(Task<void> task) { tasks_.spawn(std::move(task)); }

 private:
  using Step = files::proto::Step;
  using Question = files::proto::Question;
  using Answer = files::proto::Answer;

  Task<Result<Answer>> take(FileUser user, Step step);
  Task<Result<Answer>> ask(FileUser user, Question question);
  Task<Result<Answer>> ask_names_or_flat(FileUser user, Question question);
  /// For paths in the user's home directory, which these create if it is missing.
  Task<Result<Answer>> take_in_home(FileUser user, Step step);
  Task<Result<Answer>> ask_in_home(FileUser user, Question question);
  Task<Status> change(FileUser user, Step step);
  Task<Status> change_audited(std::string what, FileUser user, Step step);
  Task<Result<std::shared_ptr<FileWriter>>> create_writer(FileUser user, std::string path, Creation creation);
  /// `opened` may be the answer to an earlier attempt of the user's request. That one's lease then passes to `writer`.
  Task<Result<std::shared_ptr<FileWriter>>> open_writer(FileUser user, std::string path, uint64_t writer,
                                                        const Answer& opened);
  /// Its upper half is this node's id.
  uint64_t make_writer_id(const FileUser& user);
  enum class Lease : uint8_t { kept = 0, revoked = 1, revoked_if_silent = 2 };
  /// Has the node of the file's writer sync what was flushed. False where that node does not answer, or refuses.
  Task<bool> reach_writer(Names::Entry file, Lease lease);
  Task<Result<Bytes>> sync_own_writer(RpcRequest request);
  /// Errors: closed where the file has another writer by now.
  Task<Status> end_lease_of(const Names::Entry& file);
  /// Whether it has ended the lease of a writer whose client is silent.
  Task<bool> end_silent_lease(FileUser user, std::string path);
  /// As the names know it.
  Task<Result<Names::Quota>> ask_quota(FileUser user, std::string path);
  /// Takes an edit whose bytes are in the step, with these bytes in a piece instead.
  Task<Result<Answer>> take_in_piece(FileUser user, Step step);
  /// Moves the bytes that lie in the file's entry into a piece.
  Task<Status> empty_entry(FileUser user, std::string path);
  /// Puts contents that lie scattered together. Nothing happens where they change meanwhile.
  Task<void> gather(std::string path, Answer edited);
  Task<Result<Answer>> gather_ranges(const std::string& path, const Answer& opened, std::vector<Range> ranges);
  /// Whether the user's own directory was made just now.
  Task<bool> make_home(FileUser user);
  Task<Status> make_directory_for(std::string owner, std::string path);
  std::vector<NodeId> choose_nodes(const PieceSpread& spread, const std::vector<NodeId>& avoided);
  Task<void> forget_copy(uint64_t piece);
  Task<void> await_rebuilding(uint64_t fragment);
  Task<void> renew_leases();

  ServiceContext& context_;
  NamesClient names_;
  PieceOwners piece_owners_{context_, names_};
  ContentKeys content_keys_{context_, names_};
  PieceNetwork pieces_;
  PieceFragments fragments_{context_, piece_owners_, pieces_};
  std::set<uint64_t> damaged_fragments_;  // of this node, while they wait to be rebuilt
  OpenPieces open_pieces_{context_, names_, pieces_};
  uint64_t marked_writers_ = 0;
  uint64_t next_piece_ = 0, pieces_end_ = 0;
  Writers writers_;
  std::function<Task<void>()> recall_flat_;
  FlatFiles* flat_files_ = nullptr;
  TaskGroup tasks_;
};

}  // namespace asterism
