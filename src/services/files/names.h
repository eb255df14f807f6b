// The names of the file system: a tree of directories and files in an ordered map. Pure: the same steps in the same
// order give the same map, so replicas may each take them.
//
// A path begins with '/' and has no other at its end. Names are UTF-8 without NUL; "." and ".." are none.
// "/.reserved/.inodes/ID/…" begins at the entry with that id, wherever it is now, as in HDFS.
// "/.reserved/.services" holds the files of other services. No listing shows it, and only administrators enter it.
//
// Errors of all functions that take a path, beside those of the map:
//   invalid_argument  a malformed path; a file where a directory is needed, or the reverse; a directory into itself
//   too_large         beyond a limit below
//   not_found         nothing has this path, or its directory is missing
//   already_exists    something has this path, or the directory is not empty
//   unauthorized      owner and mode do not allow it
//   no_space          a quota above does not allow it: the message begins with names_quota or bytes_quota
//   unsupported       the path leads into a flat bucket, or the change would remove or rename one
//   overloaded        a quota has to know what a directory holds before it is removed or renamed: see count()
// After an error nothing has changed.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "engine/base/time.h"
#include "engine/storage/ordered_map.h"
#include "services/files/content.h"

namespace asterism {

class Names {
 public:
  static constexpr size_t name_bytes_max = 255;
  /// Of a path that is asked for. A renamed directory may hold longer ones, which are reached when it is moved again.
  static constexpr size_t path_bytes_max = 4095;
  static constexpr size_t depth_max = 256;
  static constexpr size_t page_entries_max = 1000;
  /// Of a file whose whole content lies in its entry.
  static constexpr size_t small_bytes_max = 64u << 10;
  /// Of the bytes in an entry beside pieces: what was edited lately.
  static constexpr size_t data_bytes_max = 4 * small_bytes_max;
  static constexpr uint64_t file_bytes_max = uint64_t{1} << 40;
  static constexpr size_t extents_max = 32'768;
  /// Of all extended attributes of an entry, names and values.
  static constexpr size_t attributes_bytes_max = 16u << 10;
  static constexpr size_t principal_bytes_max = 255;  // of an owner's or a group's name
  static constexpr uint64_t links_max = 1000;         // names of a file
  /// Of a file's pieces, where nothing else is said.
  static constexpr uint8_t usual_copies = 3;
  /// Hadoop's clients see a file as blocks of equal size. Files without a stored size have the second one.
  static constexpr uint64_t usual_block_bytes = 128 << 20, unstored_block_bytes = 64 << 20;
  static constexpr uint64_t blocks_max = 32'768;    // of a file
  static constexpr size_t concatenated_max = 1000;  // files in one step
  /// Names that a step counts at most. All replicas have to agree on it.
  static constexpr size_t counted_at_once = 2000;
  /// What messages about quotas begin with.
  static constexpr std::string_view names_quota = "The NameSpace quota of ", bytes_quota = "The DiskSpace quota of ";
  /// A full disk has the same code.
  static bool is_over_quota(const Error& error) {
    return error.message.starts_with(names_quota) || error.message.starts_with(bytes_quota);
  }
  /// Errors that Hadoop's clients tell apart from others with the same code.
  static bool is_below_file(const Error& error) {
    return error.code == ErrorCode::invalid_argument && error.message.ends_with("' is not a directory");
  }
  static bool is_directory(const Error& error) {
    return error.code == ErrorCode::invalid_argument && error.message.ends_with(" is a directory");
  }
  static bool is_being_written(const Error& error) {
    return error.code == ErrorCode::already_exists && error.message.ends_with(" is being written by another client");
  }
  static constexpr std::string_view in_flat_bucket = " lies in a flat bucket, which only S3 changes";
  static bool is_in_flat_bucket(const Error& error) {
    return error.code == ErrorCode::unsupported && error.message.ends_with(in_flat_bucket);
  }
  /// Of stored entries. The second one says what the first one cannot, and is used only for that. The third one is
  /// for directories with a quota, the fourth one for files with a block size. Steps of these two formats also
  /// have other effects than steps of the formats before them.
  static constexpr uint8_t first_format = 1, links_format = 2, steps_format = 3, blocks_format = 4;
  /// Of steps only: they know services_path and clones.
  static constexpr uint8_t clones_format = 5;
  static constexpr std::string_view services_path = "/.reserved/.services";
  /// Extended attributes whose names begin with NUL belong to S3 (names_objects.h). Other protocols do not see them.
  static bool is_hidden_attribute(BytesView name) { return name.starts_with('\0'); }

  /// The path of the entry with this id, wherever it is.
  static std::string path_by_id(uint64_t id) { return fmt::format("/.reserved/.inodes/{}", id); }

  /// The user and the time of a step.
  struct Caller {
    std::string user;
    std::vector<std::string> groups;
    bool administrator = false;  // may do everything
    WallTime now;
    uint8_t format = steps_format;  // of the step: a stored one takes effect as its format says
    /// Bits of the mode for others that do not count: 4 to read, 2 to write. Sticky directories such as /tmp keep them,
    /// and all may list the root.
    uint8_t withheld = 0;
    /// Reaches what the directory of a flat bucket holds while it is converted.
    bool passes_flat = false;
  };

  enum class Kind : uint8_t {
    directory = 1,
    file = 2,
    symlink = 3,
    fifo = 4,
    socket = 5,
    character_device = 6,
    block_device = 7
  };

  struct Entry {
    Kind kind = Kind::directory;
    uint64_t id = 0;    // never used again, and kept when renamed
    uint16_t mode = 0;  // the lowest 12 bits, as of chmod
    std::string owner, group;
    WallTime modified, accessed, changed;
    uint64_t bytes = 0;     // of a file
    uint64_t children = 0;  // of a directory
    uint8_t copies = 0;     // of a file's pieces; 0: as many as usual
    uint64_t version = 0;   // of a file's content: each change makes another
    uint64_t device = 0;    // the number of a device
    /// Names of a file; 0: it was removed while a client had it open, by `remover`. Of a directory 2 and one for each
    /// directory in it, or 1 where these were not counted.
    uint64_t links = 1;
    std::string remover{};
    bool has_quota = false;    // of a directory
    uint64_t block_bytes = 0;  // of a file; 0: none is stored
    /// The holder of the file's lease; 0: none. It is stored apart: only Files::find, list and open set it.
    uint64_t writer = 0;

    uint64_t block_size() const { return block_bytes != 0 ? block_bytes : unstored_block_bytes; }
    /// Of all copies. None of a directory.
    uint64_t stored_bytes() const { return bytes * (copies != 0 ? copies : usual_copies); }
    bool operator==(const Entry&) const = default;
  };

  /// What a directory may hold with all that is below it, and what is there. It counts itself, and a file once for each
  /// of its names, with the bytes of all copies. Files that were removed while they were open count nowhere.
  struct Quota {
    std::optional<uint64_t> names_max{}, bytes_max{};
    uint64_t names = 0, bytes = 0;
    bool counted = false;  // else it forbids nothing yet
    bool operator==(const Quota&) const = default;
  };

  struct Piece {
    uint64_t id = 0;
    uint64_t bytes = 0;
    bool operator==(const Piece&) const = default;
  };
  /// Only clones and copied objects share pieces, and no piece belongs to a file again after its release.
  using Content = asterism::Content;
  using Attributes = std::map<std::string, Bytes>;

  struct File {
    Entry entry;
    Content content;
  };

  struct Page {
    std::vector<std::pair<std::string, Entry>> entries;  // by name, in the order of bytes
    bool more = false;
    bool is_flat = false;  // the directory is that of a flat bucket, whose objects are not among them
  };

  /// The map must outlive it. An empty one is a root of that mode, which belongs to "root".
  explicit Names(OrderedMap& map, uint16_t root_mode = 0755, size_t counted = counted_at_once)
      : map_(map), root_mode_(root_mode), counted_at_once_(counted) {}

  Result<Entry> find(const Caller& caller, BytesView path) const;
  /// Up to `max` entries whose names come after `after`; an empty one is before all.
  Result<Page> list(const Caller& caller, BytesView path, BytesView after, size_t max) const;
  /// Leaves the time of access as it is, as reading changes nothing: see set_times.
  Result<Content> read(const Caller& caller, BytesView path) const;
  /// As read(), with the entry.
  Result<File> read_file(const Caller& caller, BytesView path) const;
  Result<Attributes> attributes(const Caller& caller, BytesView path) const;
  /// Whether the caller has all of the rights `access`: 4 to read, 2 to write, 1 to execute or to pass.
  Status check_access(const Caller& caller, BytesView path, uint16_t access) const;
  /// The path by which people know the entry. Errors: not_found.
  Result<std::string> path_of(uint64_t id) const;
  /// Whether a directory on the path has object_attribute::coding. The path need not exist.
  Result<bool> wants_coding(const Caller& caller, BytesView path) const;
  /// Without limits and not counted where the directory has none.
  Result<Quota> quota(const Caller& caller, BytesView path) const;

  /// What is made belongs to the caller and to its directory's group.
  /// `parents`: missing directories above are made too, and one that is there already is no error.
  Status make_directory(const Caller& caller, BytesView path, uint16_t mode, bool parents);
  /// The content of a symbolic link is where it leads.
  Result<Entry> make_file(const Caller& caller, BytesView path, uint16_t mode, const Content& content,
                          Kind kind = Kind::file, uint64_t device = 0);
  /// An empty file takes the name of one that is there. Needs write permission for that file and for its directory.
  Result<Entry> replace_file(const Caller& caller, BytesView path, uint16_t mode);
  /// Moves the contents of the sources to the end of the target, and removes them. All are regular files in one
  /// directory, and the sources have no other names.
  Status concatenate(const Caller& caller, BytesView target, std::span<const std::string> sources);
  /// Gives a file another name: all of them are equal. Needs ownership, or read and write permission.
  Result<Entry> link(const Caller& caller, BytesView from, BytesView to);
  /// Makes a file at `to`, below services_path, that shares the pieces of `from`: later changes of one do not reach the
  /// other. Needs read permission for `from` only, and makes missing directories. Returns the entry of `from`.
  Result<Entry> clone(const Caller& caller, BytesView from, BytesView to);
  /// Whether more than one file has the piece.
  Result<bool> is_shared(uint64_t piece) const;
  /// Replaces the content of a file.
  Status write(const Caller& caller, BytesView path, const Content& content);
  /// `recursive`: also a directory that is not empty, whose entries are gone at once and swept later. Only the rights
  /// to the directory above are asked for.
  /// `keep`: a client has the file open. It is found by its id until it is removed again, or forsaken, by its remover,
  /// its owner and administrators.
  Status remove(const Caller& caller, BytesView path, bool recursive, bool keep = false);
  /// `replace`: a file may take the place of a file, and a directory that of an empty one. Nothing happens to two names
  /// of one file. `keep`: the replaced file, as above.
  Status rename(const Caller& caller, BytesView from, BytesView to, bool replace, bool keep = false);

  /// Only for the owner.
  Status set_mode(const Caller& caller, BytesView path, uint16_t mode);
  /// Empty ones stay as they are. Owners may choose among their groups; the rest is for administrators.
  Status set_owner(const Caller& caller, BytesView path, const std::string& owner, const std::string& group);
  /// For users with write access, as are times and attributes; times for its owner too. Errors: invalid_argument for a
  /// directory.
  Status set_copies(const Caller& caller, BytesView path, uint8_t copies);
  Status set_block_bytes(const Caller& caller, BytesView path, uint64_t bytes);
  Status set_times(const Caller& caller, BytesView path, WallTime modified, WallTime accessed);
  /// No value removes the attribute; not_found where there is none.
  Status set_attribute(const Caller& caller, BytesView path, const std::string& name, std::optional<Bytes> value);

  /// Only for administrators. Without limits there is no quota any more. What is there may be more than it allows: then
  /// nothing comes to it. A new one holds when count() has counted what is there.
  Status set_quota(const Caller& caller, BytesView path, std::optional<uint64_t> names_max,
                   std::optional<uint64_t> bytes_max);
  /// Counts the next names below a directory, counted_at_once of them. Says whether to call again. Steps may come
  /// between.
  Result<bool> count(const Caller& caller, BytesView path);

  /// Replaces the attribute that makes a directory a flat bucket (object_attribute::flat).
  struct FlatChange {
    Bytes expected{};                    // empty: it is not flat
    Bytes wanted{};                      // empty: the directory is removed
    bool needs_empty = true;             // to become flat
    std::optional<uint16_t> new_mode{};  // the directory is created
  };
  /// Needs the rights to create or remove the directory, and none to change it. Errors: also closed where the attribute
  /// is not the expected one; unsupported where a quota applies.
  Status change_flat(const Caller& caller, BytesView path, const FlatChange& change);

  /// Removes up to `max` entries of directories that were removed with them. Says whether to call again.
  Result<bool> sweep(size_t max);
  /// A file that was removed while it was open, and was not touched since `before`.
  Result<std::optional<uint64_t>> forsaken(WallTime before) const;
  /// Up to `max` pieces that belong to no file any more. They are told until they are forgotten.
  Result<std::vector<Piece>> released(size_t max) const;
  Result<bool> is_released(uint64_t piece) const;
  Status forget(std::span<const Piece> pieces);

  // Also for contents that have no name here.

  using Changes = std::vector<OrderedMap::Change>;
  /// Gives up the pieces of `content` that `kept` lacks. The changes must not have done so for a clone of the file.
  Status release(Changes& changes, const Content& content, const Content& kept = Content()) const;
  /// Another file gets the pieces of `content` too, but for those that it takes over from `replaced`.
  Status share(Changes& changes, const Content& content, const Content& replaced = Content()) const;

 private:
  friend class NamesObjects;
  struct Record;
  struct Place;
  struct Walk;
  struct Account;
  struct Above;
  class Charges;

  Result<Walk> walk(const Caller& caller, BytesView path) const;
  Result<Walk> descend(const Caller& caller, BytesView path, std::span<const BytesView> names) const;
  Result<std::vector<Bytes>> trace(BytesView path, Bytes place) const;
  Result<std::vector<Bytes>> places_of(uint64_t id) const;
  Result<std::vector<Bytes>> other_names(const Place& file) const;
  Result<Walk> walk_to(const Caller& caller, BytesView path) const;
  Result<Place> place(const Caller& caller, BytesView path) const;
  Status fill(Place& place, BytesView value) const;
  Result<Place> load(Bytes key, BytesView value) const;
  Result<uint64_t> next_id() const;
  Result<uint64_t> further_owners(uint64_t piece) const;
  /// The contents become one file, which counts as one owner of a piece that several of them have.
  Status join_owners(Changes& changes, std::span<const Content> contents) const;
  Status unlink(Changes& changes, Place removed) const;
  Status unlink(Changes& changes, Place removed, bool keep, const Caller& caller) const;
  Status remove_flat(const Caller& caller, BytesView path, Walk found);
  Status drop_lost_names(Changes& changes, Place& file) const;
  Status change(const Caller& caller, BytesView path, const std::function<Status(Record&)>& edit);

  Result<Account> account(uint64_t directory) const;
  Result<std::vector<Above>> quotas_above(Bytes place) const;
  Result<Quota> measure(const Place& top) const;
  Status count_on(uint64_t top, Account& account, size_t max) const;
  Status drop_count(Changes& changes, Place& directory) const;

  OrderedMap& map_;
  const uint16_t root_mode_;
  const size_t counted_at_once_;
};

}  // namespace asterism
