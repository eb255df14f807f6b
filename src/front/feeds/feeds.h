// The rows of a service as other services read, follow and write them (docs/internals/feeds.md).
//
// Each call acts for a user, as those of service/neighbours.h do. Errors of all: unauthorized; not_found and
// invalid_argument, which last until somebody changes the source or the target; any other may pass.
#pragma once

#include <map>
#include <memory>
#include <optional>

#include "engine/base/result.h"
#include "engine/runtime/task.h"
#include "front/feeds/changed_keys.h"

namespace asterism {

/// A larger row of a source has a fault.
inline constexpr size_t feed_row_bytes_max = 2 << 20;

/// | service | place | name |
/// |---|---|---|
/// | tables | keyspace | table |
/// | keys | number of the database | a source's pattern, a sink's prefix |
/// | databases | database | table, as SQL spells it |
/// | queues | virtual host | queue |
///
/// Names without a place are those of Listings.
struct FeedName {
  std::string user{}, place{}, name{};
  auto operator<=>(const FeedName&) const = default;
};

struct FeedShape {
  struct Column {
    std::string name;
    /// As pg_type.typname spells it, with "_" before the elements' type in an array. A domain has its base type. A type
    /// that is not built in has its schema and a dot in front, but for "citext".
    std::string type;
    bool is_hidden = false;
    int32_t modifier = -1;  // as pg_attribute.atttypmod

    // How the source's values, or the elements of its arrays, behave beside the bytes of their texts.
    bool is_string = true;       // any text is taken as it is written
    bool keeps_equality = true;  // values are equal only if their texts are
    bool keeps_order = true;     // values sort as their texts do
  };
  std::vector<Column> columns{};
  /// Its rows have further columns of any name.
  bool is_open = false;
  /// The columns whose first ones FeedSource::select() takes.
  std::vector<std::string> key{};
  /// Why only select() works. Empty if it can be followed.
  std::string obstacle{};
  /// It can be followed only through its ChangeLogs, and not by watch().
  bool needs_log = false;
  /// Its scan gives the keys in their order, so the pieces of a scan leave no gaps.
  bool is_ordered = true;
  /// The full names of all tables in its place that hold its rows. Empty where a table has only one name.
  std::vector<std::string> tables{};

  /// Null if it has none of that name.
  const Column* column(std::string_view name) const;
};

struct FeedRow {
  Bytes key{};
  /// For the columns that were asked for, as PostgreSQL reads them. A column that the source lacks is null.
  std::vector<std::optional<std::string>> values{};
  /// Where it is set, it has the columns that the shape does not name: a JSON object, or one bare value.
  std::optional<Bytes> document{};
  /// Why it is no row.
  std::string fault{};
  /// It changes without a write when this node's clock reaches this second. 0: never.
  int64_t expires_s = 0;
};

/// At one moment of a call, the source had exactly these rows in the range. They are in the order of their keys.
struct FeedPiece {
  FeedRange range{};
  std::vector<FeedRow> rows{};
};

struct FeedPage {
  std::vector<FeedPiece> pieces{};
  std::optional<Bytes> next{};  // the `from` of the next page; none at the end
};

/// One call at a time, but for watch(). A call sees at least what an earlier one has seen.
/// Errors also: wrong_epoch, if the source has another shape now.
class FeedSource {
 public:
  /// Pages and the answers of read() end behind so many rows or bytes.
  static constexpr size_t page_rows = 2000, page_bytes = 1 << 20;

  virtual ~FeedSource() = default;
  const FeedShape& shape() const { return shape_; }

  /// For one query: at least the rows whose key begins with these values. The first `from` is empty.
  virtual Task<Result<FeedPage>> select(std::vector<std::string> key, Bytes from) = 0;

  // These need a shape without an obstacle.

  /// All rows. Each page is read anew.
  virtual Task<Result<FeedPage>> scan(Bytes from) { return select({}, std::move(from)); }
  /// The ranges are those that watch() has told, or single keys of rows. It adds to `left` what it leaves for later.
  virtual Task<Result<std::vector<FeedPiece>>> read(std::vector<FeedRange>, ChangedKeys& /*left*/);
  /// Adds all keys once it watches. From then on it adds each key that changes, when read() sees the change. Ends only
  /// with an error.
  virtual Task<Status> watch(ChangedKeys&);

 protected:
  FeedShape shape_;
};

/// One call at a time.
class FeedSink {
 public:
  struct Target {
    FeedName name{};
    uint64_t writer = 0;  // random; the target remembers how many rows it has of each
    std::vector<std::string> columns{}, key{};
    /// For a database: the columns that come as texts, each with the built-in type that reads them. A row's object has
    /// these in an object of their own, whose name is empty.
    std::map<std::string, std::string> text_types{};
  };
  /// For keys, `key` is the name behind the prefix, and `value` the names and values of the fields in turn, each as
  /// ByteWriter::sized() writes it. For the others both are JSON objects.
  struct Row {
    Bytes key{};
    std::optional<Bytes> value{};  // none: the key is deleted
  };

  virtual ~FeedSink() = default;
  /// A writer numbers its rows from 0 on, and `first` is the number of the first one here. Each takes effect once and
  /// in order, however often and however late it is sent. Completes when all are durable.
  virtual Task<Status> write(uint64_t first, std::vector<Row> rows) = 0;
};

/// It outlives its sources and sinks.
class Feeds {
 public:
  /// A source that queries can name without declaring it.
  struct Known {
    FeedName name;
    FeedShape shape;
    bool wants_cdc = false;  // its owner has asked for a topic of its changes
  };
  using AllKnown = std::shared_ptr<const std::vector<Known>>;

  virtual Task<Result<std::unique_ptr<FeedSource>>> open(FeedName name, std::vector<std::string> columns) = 0;
  /// Creates what the service's clients create on their first use.
  virtual Task<Result<std::unique_ptr<FeedSink>>> open_sink(FeedSink::Target);
  /// As this node knows them. The pointer stays the same until they change. Null if there never are any.
  virtual AllKnown known() { return nullptr; }

 protected:
  ~Feeds() = default;
};

}  // namespace asterism
