// An import's progress: the acknowledged part of the input, saved on disk for --resume.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism {

/// Everything in front of `offset` is stored in the cluster, or rejected.
struct ImportPosition {
  uint64_t offset = 0;  // in the input
  uint64_t line = 1;    // the line at offset
  uint64_t rows = 0, rejected = 0;
  uint64_t rejects_bytes = 0;  // of the file of rejected rows
};

/// How the input is written: as given by options or detected. Empty means the default: UTF-8, a comma, doubled
/// quotes and values as CQL has them.
inline constexpr const char* cqlsh_escape = "cqlsh";    // backslashes, twice
inline constexpr const char* dsbulk_escape = "dsbulk";  // backslashes, within quotes
inline constexpr const char* no_escape = "none";        // quotes are text
struct InputForm {
  std::string encoding{}, delimiter{}, escape{}, decimal{}, dates{}, blobs{};
  std::string marks{};   // in front of formulas: "removed" or "kept"
  std::string layout{};  // of JSON: "lines" or "elements"

  /// " encoding=windows-1252 delimiter=;", as far as it is said.
  std::string to_text() const;
  enum class Beside : uint8_t { same, more, other };
  /// Whether this says nothing else than an earlier run had, something that was not said then, or something else.
  Beside beside(const InputForm& earlier) const;
};

/// The state for --resume; kept beside the input.
struct ImportRecord {
  std::string settings;              // the table and how the input is read: another run must say the same
  std::vector<std::string> columns;  // names of the fields
  std::optional<InputForm> form;     // records of older versions have none
  int64_t timestamp_us = 0;          // of the input's first row; each further row has one more
  ImportPosition position;
  std::string begin;  // hash of the input's first bytes, as many as begin_bytes
  uint64_t begin_bytes = 0;

  std::string to_text() const;
  /// Errors: corrupt.
  static Result<ImportRecord> parse(BytesView text);
};

/// Cuts the input into stretches, and knows up to which one every row is acknowledged.
class ImportTracker {
 public:
  explicit ImportTracker(ImportPosition from) : done_(from) {}

  /// Rows and rejects belong to the stretch that is open, of which there is always one.
  uint64_t stretch() const { return first_ + stretches_.size() - 1; }
  void add_row() { ++stretches_.back().waiting, ++stretches_.back().rows; }
  void add_reject(std::string line) {
    ++stretches_.back().rejected;
    stretches_.back().rejects += line;
  }
  /// The input is read up to `offset`, and a new stretch begins.
  void close(uint64_t offset, uint64_t line);
  void acknowledge(uint64_t stretch, uint32_t rows);
  /// Moves the position behind all that is complete, and takes the lines of its rejects.
  std::string advance();
  const ImportPosition& position() const { return done_; }
  size_t open_stretches() const { return stretches_.size(); }

 private:
  struct Stretch {
    uint64_t waiting = 0, rows = 0, rejected = 0;
    bool closed = false;
    uint64_t offset = 0, line = 0;  // of its end
    std::string rejects;
  };
  ImportPosition done_;
  uint64_t first_ = 0;  // number of the first in stretches_
  std::deque<Stretch> stretches_{1};
};

}  // namespace asterism
