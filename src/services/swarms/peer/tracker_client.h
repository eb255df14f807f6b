// Announces to a tracker over HTTP or UDP.
#pragma once

#include "services/swarms/peer/context.h"
#include "services/swarms/wire/tracker_wire.h"

namespace asterism::swarms {

/// Sets the announce's port. Errors: invalid_argument (the URL), unauthorized with the tracker's reason, and those of
/// the network.
Task<Result<Announced>> announce_to(const PeerContext& context, std::string url, Announce announce);

/// Why a tracker, a web seed or a peer was of no use, for people.
std::string problem_words(const Error& error);
/// Of a tracker's or a web seed's URL; it shows no key. Errors: invalid_argument.
Result<Address> address_of_url(std::string_view url);
/// For URLs that a user gives. Errors: invalid_argument.
Status check_sources(const std::vector<std::string>& trackers, const std::vector<std::string>& web_seeds);

}  // namespace asterism::swarms
