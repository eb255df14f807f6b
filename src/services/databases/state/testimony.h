// What follows from the servers' checks of a base backup. Pure. See docs/internals/databases.md.
#pragma once

#include <map>

#include "engine/base/time.h"
#include "services/databases/state/databases.pb.h"

namespace asterism::databases {

using proto::Testimony;

/// Returns how long to wait for a server that checks this base backup.
Duration check_patience(const proto::Base& base);

/// What the primary knows while a new base backup awaits its confirmation.
struct Hearing {
  std::vector<Testimony::Verdict> verdicts{};  // one for each other replica; NONE if it has given none
  bool is_patient = true;                      // check_patience() has not passed
  bool may_go_unconfirmed = false;             // the old base backup cannot be kept any longer
};

enum class Ruling : uint8_t { wait, confirmed, unconfirmed, refuted, failed };
/// One objection outweighs any agreement: damage removes pages and never adds any, and servers that were built from the
/// same base backup share its damage.
Ruling rule_on(const Hearing& hearing);

/// Whether a server must wait before it is built from this base backup, given another server's testimony on the newest
/// base backup that the other server knows.
bool holds_up_building(const Testimony& testimony, uint64_t base, bool is_patient);

}  // namespace asterism::databases
