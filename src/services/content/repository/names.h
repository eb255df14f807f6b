// IPNS names: publishing and resolving them, and DNSLink names from the setting.
//
// Errors of all: those of keys.h.
#pragma once

#include "services/content/identity/ipns_record.h"
#include "services/content/repository/keys.h"
#include "services/content/repository/repository.h"

namespace asterism::content {

struct Publication {
  std::string key = "self";  // its name or its id
  std::string value{};       // a path; the caller has checked that it resolves, if it wants that
  Duration lifetime = std::chrono::hours(48), ttl = std::chrono::minutes(5);
  std::optional<uint64_t> sequence{};  // none: the next one
};

/// Stores the record, and tells the peers of the DHT in the background. Errors: also invalid_argument.
Task<Result<PeerId>> publish(Repository& repository, Caller caller, Publication publication);
/// For a record that was signed elsewhere. Errors: also invalid_argument, also if a newer one is stored.
Task<Status> put_record(Repository& repository, Caller caller, PeerId name, Bytes record);
/// The newest valid record. Errors: not_found.
Task<Result<Bytes>> find_record(Repository& repository, PeerId name, Reach reach);

struct ResolvedName {
  std::string path;               // "/ipfs/…", or "/ipns/…" if the steps have run out
  std::optional<Duration> ttl{};  // the least of the records; none if there were only DNSLink names
};
inline constexpr size_t name_steps_max = 32;
/// Replaces /ipns/NAME at the beginning of the path, up to `steps` times. Another path is returned as it is.
/// Errors: not_found; invalid_argument if NAME is neither a peer id nor a domain, and for a loop.
Task<Result<ResolvedName>> resolve_name(Repository& repository, std::string path, Reach reach,
                                        size_t steps = name_steps_max);
/// Touches the root of each path that a name leads to, so that it does not expire. A name counts while its key exists
/// or its record is valid.
Task<Status> touch_named(Store& store);
/// The path that the setting has for a host name.
std::optional<std::string> find_dnslink(const Repository& repository, std::string_view host);

// For the other parts of the repository.

/// Empty if there is none; it may have expired. The cluster's own record is signed anew when it is some hours old or
/// half of its lifetime is over, in the place of Kubo's republishing.
Task<Result<proto::Name>> stored_name(Store& store, PeerId name);
/// The change that gives the key's name its next record.
Result<proto::Naming> next_naming(const proto::Key& key, const proto::Name& present, const Publication& publication,
                                  WallTime now);
void announce(Repository& repository, const proto::Naming& naming);

}  // namespace asterism::content
