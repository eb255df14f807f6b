// The settings of content.
#pragma once

#include <map>

#include "front/service/service_settings.h"
#include "services/content/identity/multiaddr.h"

namespace asterism::content {

/// The items of a list with commas. Errors of the two parsers: invalid_argument.
std::vector<std::string> items_of(std::string_view list);
Result<std::vector<Multiaddr>> parse_peers(std::string_view list);
/// "docs.example.com:/ipfs/CID,…", as in Kubo's IPFS_NS_MAP. The names are folded to lower case.
Result<std::map<std::string, std::string>> parse_dnslinks(std::string_view list);

inline constexpr ServiceSetting ipfs_peers{
    .name = "ipfs_peers",
    .check = [](std::string_view text) -> Status {
      TRY_STATUS(parse_peers(text));
      return {};
    },
    .reaches_outside = true,
    .option = "--ipfs-peers",
    .help = "Peers of IPFS that every node stays connected to, as /ip4/ADDRESS/tcp/PORT/p2p/ID,… (none)"};

inline constexpr ServiceSetting ipfs_domains{
    .name = "ipfs_domains",
    .standard = "localhost",
    .option = "--ipfs-domains",
    .help = "Host names under which the gateway gives each CID a subdomain, with commas (localhost)"};

inline constexpr ServiceSetting ipfs_dnslinks{
    .name = "ipfs_dnslinks",
    .check = [](std::string_view text) -> Status {
      TRY_STATUS(parse_dnslinks(text));
      return {};
    },
    .option = "--ipfs-dnslinks",
    .help = "DNSLink names and their paths, as NAME:/ipfs/CID,… (none: nodes never ask the DNS)"};

inline constexpr ServiceSetting ipfs_unpinned_minutes{
    .name = "ipfs_unpinned_minutes",
    .type = ServiceSetting::Type::number,
    .least = 1,
    .most = 5'256'000,
    .option = "--ipfs-unpinned-minutes",
    .help = "How long blocks that no pin needs are kept (until ipfs gc)"};

}  // namespace asterism::content
