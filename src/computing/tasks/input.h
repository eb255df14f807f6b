// Reads one piece of a job's input as lines.
#pragma once

#include "computing/records/job.pb.h"
#include "computing/records/lines.h"
#include "computing/records/spec.h"
#include "gateway/neighbours.h"
#include "ports/compute.h"

namespace asterism::computing {

/// The table's name and the chosen columns, or all.
std::string select_statement(const Place& table);

/// A line belongs to the piece in which it begins. A record of a topic is its value; a row is its values with tabs
/// between them.
class InputReader {
 public:
  /// All arguments must outlive it.
  InputReader(Neighbours& neighbours, Compute& compute, const std::string& user, const Spec& spec,
              const proto::Piece& piece);

  /// None at the end. Errors: invalid_argument if the input is gone or unreadable, too_large, and those of neighbours.
  Task<Result<Bytes>> next();
  /// From 0 to 1.
  double progress() const;

 private:
  Task<Result<Bytes>> next_of_file();
  Task<Status> read_file();
  Task<Result<Bytes>> next_of_topic();
  Task<Result<Bytes>> next_of_table();

  Neighbours& neighbours_;
  Compute& compute_;
  const std::string& user_;
  const Place& place_;
  const proto::Piece& piece_;
  const uint64_t end_;
  uint64_t at_;
  bool ended_ = false, skipping_ = false;
  std::unique_ptr<FileAccess::Reader> file_;
  std::shared_ptr<TextDecoder> decoder_;
  std::optional<Bytes> page_;
};

}  // namespace asterism::computing
