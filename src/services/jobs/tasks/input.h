// Reads one piece of a job's input as lines.
#pragma once

#include "engine/ports/compute.h"
#include "front/service/neighbours.h"
#include "services/jobs/records/job.pb.h"
#include "services/jobs/records/lines.h"
#include "services/jobs/records/record_reader.h"

namespace asterism::jobs {

/// The table's name and the chosen columns, or all.
std::string select_statement(const Place& table);
/// Selects from the rows that a table of system_schema has about this table.
TableAccess::Statement schema_statement(std::string_view columns, std::string_view from, const Place& table);
/// A column's exact name in CQL.
std::string quoted_column(std::string_view name);

/// A line belongs to the piece in which it begins. A record of a topic is its value; a row, or the chosen columns of
/// a record, are values with tabs between them. The header is left in for a job that reads_records().
class InputReader {
 public:
  /// All arguments must outlive it.
  InputReader(Neighbours& neighbours, Compute& compute, const std::string& user, const Spec& spec,
              const proto::Piece& piece);

  /// None at the end. Errors: invalid_argument if the input is gone or unreadable, too_large, and those of neighbours.
  Task<Result<Bytes>> next();
  /// From 0 to 1.
  double progress() const;
  /// "/a.csv, line 12" for a line of the piece, counted from 1. It reads the file up to the piece.
  Task<std::string> place_of_line(uint64_t line);

 private:
  Task<Result<Bytes>> next_of_file();
  Task<Status> read_file();
  Task<Result<Bytes>> next_of_topic();
  void append_record(const TopicAccess::Record& record, Bytes& lines) const;
  Task<Result<Bytes>> next_of_table();

  Neighbours& neighbours_;
  Compute& compute_;
  const std::string& user_;
  const Spec& spec_;
  const Place& place_;
  const proto::Piece& piece_;
  const uint64_t end_;
  uint64_t at_;
  bool ended_ = false, skipping_ = false;
  std::unique_ptr<FileAccess::Reader> file_;
  std::shared_ptr<TextDecoder> decoder_;
  std::optional<Bytes> page_;
};

/// The fields of the first record of the piece's file. Errors: those of InputReader and RecordReader.
Task<Result<ColumnNames>> first_record_of(Neighbours& neighbours, Compute& compute, std::string user, const Spec& spec,
                                          proto::Piece piece);

/// What a RecordReader must know of a piece. It lacks the names if the piece begins behind a header.
RecordReader::Origin origin_of(const Spec& spec, const proto::Files& files, const proto::Piece& piece);

}  // namespace asterism::jobs
