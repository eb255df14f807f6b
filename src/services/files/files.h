// Files as every protocol uses them, from any node: what is done through one node is seen through all others at once.
//
// Errors of all functions that take a path are those of Names, and besides
//   unavailable, timeout  too few nodes answer; after a timeout the change may still take effect
//   closed                the file was removed or taken over while it was written
//   no_space              also where disks are full: the message begins with Files::disk_full
#pragma once

#include <memory>

#include "engine/base/buffer.h"
#include "engine/base/id.h"
#include "engine/ports/network.h"
#include "engine/runtime/task.h"
#include "front/access/access.h"
#include "front/access/resource_pattern.h"
#include "services/files/names.h"

namespace asterism {

/// The user of an operation. Authentication is left to the protocol.
struct FileUser {
  std::string name;
  std::vector<std::string> groups;
  bool administrator = false;  // may do everything
  /// What a client asks again elsewhere, where the first node does not answer, takes effect once. 0: it does not.
  uint64_t request = 0;
  /// What the client says of this copy of the request. The first can arrive after the others.
  enum class Attempt : uint8_t { unknown, first, later } attempt = Attempt::unknown;
  /// Its changes are fenced (front/service/fence.h) unless the writer is empty.
  struct Fence {
    std::string writer{};
    uint64_t epoch = 0;
  } fence{};
  /// The role that has logged in, whose grants count.
  std::optional<Principal> login{};
  /// Of the client, for the audit log. Without a host the node itself acts, and nothing is recorded.
  Address from{};
  /// Tells the client's leases from those of others, for Files::take_over. 0: its writers are never taken over.
  uint32_t writer_mark = 0;
  bool passes_flat = false;  // see Names::Caller
  /// What a mode allows others to read and write does not count, as for a role without grants.
  bool lacks_rights_of_others = false;

  /// For protocols that believe what clients say: "root" and "hdfs" are administrators, each user has its own group.
  static FileUser named(std::string name);
  /// A role that logged in: the roles that it is a member of are its groups, and superusers are administrators.
  static FileUser of(const Principal& login);
};

/// A file's content as it was when it was opened. It can still be read after the file was changed or removed.
class FileReader {
 public:
  static constexpr size_t read_bytes_max = 1 << 20;

  /// A block of the file, and where it lies, for clients that work beside their data.
  struct Part {
    uint64_t offset = 0, bytes = 0;
    uint64_t piece = 0;         // that it is the beginning of; 0: it is read through the file, at any node
    std::vector<NodeId> nodes;  // of its piece with the fewest copies; none where it lies with the file's name
  };

  virtual ~FileReader() = default;
  virtual const Names::Entry& entry() const = 0;
  virtual const std::vector<Part>& parts() const = 0;
  /// About how much memory the reader takes.
  virtual size_t memory_bytes() const = 0;
  /// Up to `size` bytes, at most read_bytes_max; fewer only at the end. Checked: damaged copies are passed over.
  /// Errors: unavailable where no node that answers has a copy.
  virtual Task<Result<Bytes>> read(uint64_t offset, size_t size) = 0;
};

/// The one writer of a file. It appends. Others see the file grow in pieces, and whole
/// once it is closed. Calls of one writer do not overlap, but for flush() and sync().
///
/// The file is the writer's as long as the object and its node live, and free for others at most `lease` later. A
/// writer that is destroyed unclosed leaves what others could see.
class FileWriter {
 public:
  static constexpr Duration lease = 60s;

  virtual ~FileWriter() = default;
  virtual const Names::Entry& entry() const = 0;  // as it was when writing began
  /// Of the whole file, what is not flushed included.
  virtual uint64_t bytes() const = 0;
  /// Waits while much is under way.
  virtual Task<Status> write(Buffer bytes) = 0;
  /// Completes when a majority of the copies has all that was written so far. While this node lives, Files::open and
  /// Files::end_lease sync these bytes first.
  virtual Task<Status> flush() = 0;
  /// Completes when all that was written so far is visible to readers and outlives the loss of power everywhere.
  virtual Task<Status> sync() = 0;
  /// Completes when the file outlives the loss of power everywhere. Nothing but destruction may follow.
  virtual Task<Status> close() = 0;
  /// It has lost its lease or too many nodes. Only Files::take_over can go on with its file.
  virtual bool is_broken() const { return false; }
  /// Its destruction is to leave the lease, so that its client can go on at another node.
  virtual void leave_lease() {}

  /// When its client last showed that it lives, if the protocol tells. After `lease` of silence another client's
  /// append takes the file.
  std::optional<Instant> client_heard;
};

class Files {
 public:
  struct Creation {
    uint16_t mode = 0644;
    uint8_t copies = 0;        // of pieces; 0: as many as usual
    bool parents = false;      // makes missing directories
    bool replace = false;      // a file that is there is removed at once, and its writer fails; else it is an error
    uint64_t block_bytes = 0;  // block_bytes_min to block_bytes_max; 0: as usual
  };
  static constexpr uint64_t block_bytes_min = 512, block_bytes_max = uint64_t{4} << 30;
  static constexpr std::string_view disk_full = "No space left on device";
  struct Written {
    uint64_t id = 0, writer = 0;
    std::string path;
  };
  /// Counts of pieces, up to a limit each.
  struct Damage {
    uint64_t lacking_copies = 0, lost = 0;
  };
  struct Summary {
    uint64_t bytes = 0, files = 0, directories = 0;
    uint64_t stored_bytes = 0;                         // of all copies
    std::optional<uint64_t> names_max{}, bytes_max{};  // of its quota
  };
  /// Of a quota: there is none.
  static constexpr uint64_t no_limit = UINT64_MAX;
  struct Space {
    uint64_t used_bytes = 0, free_bytes = 0;
  };
  struct Range {
    uint64_t offset = 0, bytes = 0;
    bool operator==(const Range&) const = default;
  };
  struct Edit {
    std::vector<Range> ranges;       // ascending, apart from one another, edit_bytes_max together
    std::optional<uint64_t> length;  // of the file, before they are written; more of it is zeros
    bool append = false;             // the only range is written at the end
  };
  static constexpr size_t edit_ranges_max = 1000;
  static constexpr uint64_t edit_bytes_max = 64 << 20;
  struct New {
    Names::Kind kind = Names::Kind::file;
    uint16_t mode = 0644;
    std::string owner, group;  // none: the user, and the group of the directory
    std::string target;        // of a symbolic link
    uint64_t device = 0;
  };

  virtual ~Files() = default;

  virtual Task<Result<Names::Entry>> find(FileUser user, std::string path) = 0;
  /// Up to `max` entries (Names::page_entries_max) whose names come after `after`.
  virtual Task<Result<Names::Page>> list(FileUser user, std::string path, std::string after, size_t max) = 0;
  /// A part is read more cheaply than the whole. The reader knows the bytes of that only.
  virtual Task<Result<std::unique_ptr<FileReader>>> open(FileUser user, std::string path, Range part = {0, 0}) = 0;
  virtual Task<Result<Names::Attributes>> attributes(FileUser user, std::string path) = 0;
  virtual Task<Status> check_access(FileUser user, std::string path, uint16_t access) = 0;
  /// Of everything below a path, itself included. Takes time in proportion to it. A file counts once for each name.
  virtual Task<Result<Summary>> summarize(FileUser user, std::string path) = 0;
  /// What a directory may hold, and what is there. That takes time as summarize() does where there is no quota.
  virtual Task<Result<Names::Quota>> quota(FileUser user, std::string path) = 0;

  /// Errors: also already_exists where another client writes the file.
  virtual Task<Result<std::shared_ptr<FileWriter>>> create(FileUser user, std::string path, Creation creation) = 0;
  virtual Task<Result<std::shared_ptr<FileWriter>>> append(FileUser user, std::string path) = 0;
  /// A writer in the place of the one that has the file's lease with the user's `writer_mark`, on whichever node. It
  /// has all that the old one has flushed, as far as a node that is up still has that. Errors: also closed where the
  /// lease has ended or is another's; unsupported.
  virtual Task<Result<std::shared_ptr<FileWriter>>> take_over(FileUser, uint64_t /*file*/) {
    co_return fail(ErrorCode::unsupported, "writers cannot be taken over");
  }
  virtual Task<Status> truncate(FileUser user, std::string path, uint64_t bytes) = 0;
  /// As Names::concatenate.
  virtual Task<Status> concatenate(FileUser user, std::string target, std::vector<std::string> sources) = 0;
  virtual Task<Result<bool>> is_written(FileUser user, std::string path) = 0;
  /// Takes the file from its writer, if it has one. What readers could see stays, and the writer's next bytes are
  /// refused.
  virtual Task<Status> end_lease(FileUser user, std::string path) = 0;
  /// Up to Names::page_entries_max files that have a writer, by ids after `after`. For administrators.
  virtual Task<Result<std::vector<Written>>> list_written(FileUser user, uint64_t after) = 0;
  /// Writes anywhere in a file, all at once. `next` gives the bytes of all ranges, in any portions. Completes when they
  /// outlive the loss of power everywhere. The owner may, whatever the mode says. Errors: also already_exists where
  /// a client writes the file.
  virtual Task<Result<Names::Entry>> edit(FileUser user, std::string path, Edit edit,
                                          std::function<Task<Result<Bytes>>()> next) = 0;
  virtual Task<Result<Names::Entry>> make(FileUser user, std::string path, New made) = 0;
  /// Gives a file another name.
  virtual Task<Result<Names::Entry>> link(FileUser user, std::string path, std::string to) = 0;
  /// As Names::clone.
  virtual Task<Result<Names::Entry>> clone(FileUser user, std::string path, std::string to) = 0;

  virtual Task<Status> make_directory(FileUser user, std::string path, uint16_t mode, bool parents) = 0;
  /// `keep`: as of Names.
  virtual Task<Status> remove(FileUser user, std::string path, bool recursive, bool keep = false) = 0;
  virtual Task<Status> rename(FileUser user, std::string from, std::string to, bool replace, bool keep = false) = 0;
  virtual Task<Status> set_mode(FileUser user, std::string path, uint16_t mode) = 0;
  virtual Task<Status> set_owner(FileUser user, std::string path, std::string owner, std::string group) = 0;
  /// None: stays as it is.
  virtual Task<Status> set_times(FileUser user, std::string path, std::optional<WallTime> modified,
                                 std::optional<WallTime> accessed) = 0;
  virtual Task<Status> set_copies(FileUser user, std::string path, uint8_t copies) = 0;
  /// None: the limit stays as it is. Completes when what is there was counted: a million names take some seconds.
  virtual Task<Status> set_quota(FileUser user, std::string path, std::optional<uint64_t> names_max,
                                 std::optional<uint64_t> bytes_max) = 0;
  virtual Task<Status> set_attribute(FileUser user, std::string path, std::string name, std::optional<Bytes> value) = 0;

  /// Up to `size` bytes of a piece, wherever it lies; for protocols that read pieces by themselves.
  virtual Task<Result<Bytes>> read_piece(uint64_t piece, uint64_t offset, size_t size) = 0;
  /// Of all nodes that answer: of each, and together.
  virtual Task<std::map<NodeId, Space>> spaces() = 0;
  virtual Task<Space> space() = 0;
  virtual Task<Result<Damage>> damage() = 0;
  /// How long is kept what clients move to /user/NAME/.Trash. 0: there is no trash.
  virtual std::chrono::minutes trash_kept() const = 0;
};

}  // namespace asterism
