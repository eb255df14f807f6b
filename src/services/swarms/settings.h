// The settings of swarms.
#pragma once

#include "front/service/service_settings.h"
#include "services/swarms/wire/endpoint.h"

namespace asterism::swarms {

inline constexpr std::string_view tracker_access_choices[] = {"open", "listed", "members"};
inline constexpr ServiceSetting tracker_access{
    .name = "tracker_access",
    .standard = "open",
    .choices = tracker_access_choices,
    .option = "--tracker-access",
    .help = "The tracker serves any torrent (open), listed torrents (listed), or those for its members only (members)"};

inline constexpr ServiceSetting tracker_interval{.name = "tracker_interval_seconds",
                                                 .type = ServiceSetting::Type::number,
                                                 .standard = "120",
                                                 .least = 5,
                                                 .most = 3600,
                                                 .option = "--tracker-interval-seconds",
                                                 .help = "The time between a peer's announces (120)"};

inline constexpr ServiceSetting dht_bootstrap{
    .name = "dht_bootstrap",
    .check = [](std::string_view text) -> Status {
      TRY_STATUS(parse_addresses(text));
      return {};
    },
    .option = "--dht-bootstrap",
    .help = "Nodes of a DHT to join, as ADDRESS:PORT,… (none: the cluster is a DHT of its own)"};

inline constexpr std::string_view torrent_hosts_choices[] = {"addresses", "names"};
inline constexpr ServiceSetting torrent_hosts{
    .name = "torrent_hosts",
    .standard = "addresses",
    .choices = torrent_hosts_choices,
    .reaches_outside = true,
    .option = "--torrent-hosts",
    .help = "Nodes reach trackers and web seeds by IP address only (addresses), or also by name and https (names)"};

}  // namespace asterism::swarms
