// What the process around a node offers it. Absent in the simulator.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/result.h"
#include "engine/base/time.h"
#include "engine/runtime/task.h"

namespace asterism {

/// The last lines of a node's audit trail that are not older than `since_us`, and contain `text`.
struct TrailQuery {
  static constexpr size_t lines_max = 1000;

  size_t lines = 0;
  int64_t since_us = 0;
  std::string text{};
};

struct TrailLine {
  int64_t at_us = 0;
  std::string time, text;  // as they were written
};

/// Used by the node's core. Outlives the node.
class NodeEnvironment {
 public:
  virtual ~NodeEnvironment() = default;
  /// The program's version, such as "0.2.0".
  virtual std::string version() const = 0;
  /// Physical memory that the process uses.
  virtual std::optional<uint64_t> resident_bytes() const = 0;
  /// How long processors have worked for the process, all its threads together.
  virtual Duration processor_time() const = 0;
  struct OpenFiles {
    uint64_t count = 0, limit = 0;
  };
  virtual OpenFiles open_files() const = 0;
  /// When the certificate that the node has started with expires. None without TLS.
  virtual std::optional<WallTime> certificate_expiry() const = 0;
  /// Whether `asterism up` runs this node and can be asked.
  virtual bool is_supervised() const = 0;
  /// Sends one line of JSON to the supervisor and gives its answer, likewise. Errors: unavailable, closed, timeout.
  virtual Task<Result<std::string>> ask_supervisor(std::string question) = 0;

  /// Of `asterism sim --story`: one line of JSON with names and ideas, and whether one has that name.
  virtual std::string stories() const = 0;
  virtual bool has_story(std::string_view name) const = 0;

  /// The function blocks, and may run on any thread. It gives the oldest line first.
  virtual std::function<std::vector<TrailLine>()> trail_reader(TrailQuery query) const = 0;

  /// A secret that proves read access to the node's folder.
  virtual const std::string& folder_secret() const = 0;
  /// The authority that signs nodes, in PEM. Empty where nodes speak plainly with one another.
  virtual Result<std::string> authority() const = 0;
  /// Whether the authority's key is on this machine, where this node finds it.
  virtual bool can_sign() const = 0;
  /// A certificate, in PEM, of a node of that name and address for the key of a request (PKCS #10, PEM). It also
  /// names `host_names`, which must not be IP addresses. Errors: invalid_argument, not_found, io.
  virtual Result<std::string> sign(const std::string& request, const std::string& name, const std::string& address,
                                   const std::vector<std::string>& host_names) = 0;
};

}  // namespace asterism
