// One version of an application: its code and its configuration. Pure.
#pragma once

#include "engine/base/result.h"
#include "engine/base/time.h"
#include "services/applications/erlang/term.h"

namespace asterism::applications {

/// Errors: invalid_argument, stating the rule.
Status check_application_name(std::string_view name);

struct Release {
  static constexpr size_t files_max = 64, source_bytes_max = 256 << 10, settings_weight_max = 64 << 10;

  /// From the map that is deployed and stored, whose keys are the members below. Errors: invalid_argument.
  static Result<Release> from(const Term& map);
  /// Whether an instance of this release can take the code of the other without a restart.
  bool can_upgrade_to(const Release& other) const {
    return port == other.port && memory_mib == other.memory_mib && busy_ms == other.busy_ms && objects == other.objects;
  }

  Term files;        // sources by name
  std::string main;  // the file that returns the exported functions, without ".lua"
  Term settings = Term::map({});
  int64_t port = 0, memory_mib = 32, busy_ms = 2000;
  std::string node;  // where it should run; empty: anywhere
  bool move_back = false;
  bool objects = false;  // the code runs once for each key: see objects/
};

}  // namespace asterism::applications
