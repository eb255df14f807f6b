// Finds a job's input, and divides it among map tasks.
#pragma once

#include "front/service/neighbours.h"
#include "front/service/service.h"
#include "services/jobs/records/record_reader.h"
#include "services/jobs/tasks/trial.h"

namespace asterism::jobs {

/// Names that are looked at to find a job's input, and the size of all its splits when they are stored.
inline constexpr size_t input_names_max = 100'000, splits_bytes_max = 8 << 20;
inline constexpr size_t maps_max = 10'000;
inline constexpr size_t header_bytes_max = 256 << 10;

/// Errors of all calls: invalid_argument, too_large, unauthorized, and transient ones.
class InputPlan {
 public:
  /// The spec must outlive it.
  InputPlan(ServiceContext& context, std::string user, const Spec& spec);

  /// What counts as an empty input if it is absent: the matches of a pattern, or also any path or topic.
  enum class MayLack : uint8_t { nothing, matches, anything };

  /// Finds the whole files, partitions and tables of all inputs. It comes before the other calls.
  Task<Status> find(MayLack may_lack = MayLack::nothing);
  /// Drops what a schedule has read before, and returns its position after the rest.
  Task<Result<proto::Position>> keep_new(const proto::Position& before);
  bool empty() const { return wholes_.empty(); }
  /// Estimated for topics, and without tables.
  uint64_t bytes() const;
  /// Another for each change of the input's files or topics.
  uint64_t fingerprint() const { return fingerprint_; }
  /// For people: one for each topic that has deleted its first records.
  const std::vector<std::string>& cut_topics() const { return cut_topics_; }

  /// Adds the names of each input's columns, where the job needs them.
  Task<Status> read_headers(proto::Files& into);
  Task<Status> divide(proto::Submission& submission);
  /// Of the job sort, from a few lines at places that are spread evenly over the input.
  Task<Status> choose_boundaries(proto::Submission& submission);
  /// Up to `lines` first lines of each input, from as many files as that takes.
  Task<Result<Samples>> sample(size_t lines);

 private:
  using Found = std::vector<std::pair<std::string, FileAccess::Info>>;
  Task<Status> list_matches(std::string directory, std::string pattern, Found& into);
  Task<Result<Found>> match(const std::string& pattern);
  Task<Status> find_files(const Place& place);
  Task<Status> find_partitions(const Place& place);
  Task<Status> find_table(const Place& place);
  Task<Result<std::string>> partition_key(const Place& table);
  Task<Result<uint64_t>> table_tasks(const Place& table, std::string key);
  Task<Result<uint64_t>> digest_before(const proto::Piece& whole, uint64_t offset);
  Task<Status> keep_new_records(proto::Piece& whole, const proto::Position::Partition* read, proto::Position& after);
  proto::Piece& add_whole(uint64_t offset, uint64_t size);

  uint64_t unit_bytes(const proto::Piece& piece) const;
  uint64_t split_bytes() const;
  Task<Result<bool>> is_divisible(const proto::Piece& whole);
  void number_mappers(proto::Submission& submission) const;
  Task<Result<Bytes>> first_lines(const proto::Piece& piece, size_t count);

  ServiceContext& context_;
  FileAccess& files_;
  const std::string user_;
  const Spec& spec_;
  std::vector<proto::Piece> wholes_;
  std::vector<ColumnNames> columns_;  // by input, of tables and topics
  std::vector<Bytes> topic_ids_;      // by input
  std::vector<proto::Piece> empty_partitions_;
  std::vector<std::string> cut_topics_;
  std::map<uint64_t, uint64_t> file_versions_;  // by id
  std::string replaced_directory_;              // among the inputs: one that a job with -update has written
  MayLack may_lack_ = MayLack::nothing;
  uint32_t input_ = 0;
  size_t names_seen_ = 0;
  uint64_t fingerprint_ = 0;
};

}  // namespace asterism::jobs
