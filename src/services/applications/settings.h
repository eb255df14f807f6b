// The settings of applications, and the constants that their parts share.
#pragma once

#include <algorithm>

#include "engine/base/time.h"
#include "front/service/service_settings.h"

namespace asterism::applications {

inline constexpr std::string_view resources = "applications";

namespace method {
inline constexpr uint16_t signals = 600;  // process/member_links.h
inline constexpr uint16_t offer = 601;    // the node should renew its lease; an error if it takes no applications
inline constexpr uint16_t where_is = 602;
inline constexpr uint16_t inspect = 603;
inline constexpr uint16_t front = 604;  // Fronts::announcement; invalid_argument if the node cannot listen
inline constexpr uint16_t object_groups = 605;
inline constexpr uint16_t object_call = 606, give_up = 607;  // objects/objects.proto
inline constexpr uint16_t changed = 608;  // the name of an application with objects, which nodes read again
}  // namespace method

/// A node renews its lease this often. Others take its applications no sooner than `lease_time` after they saw the last
/// renewal; the node pauses them `own_lease_time` after it sent that. The difference covers clocks of different speeds.
inline constexpr Duration renew_every = 300ms, lease_time = 1500ms, own_lease_time = 1400ms;

inline Status check_cookie(std::string_view text) {
  if (!text.empty() && text.size() <= 255 && std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; }))
    return {};
  return fail(ErrorCode::invalid_argument, "must be 1 to 255 printable ASCII characters without spaces");
}
inline constexpr ServiceSetting erlang_cookie{
    .name = "erlang_cookie",
    .standard = "asterism",
    .check = check_cookie,
    .reaches_outside = true,
    .option = "--erlang-cookie",
    .help = "The secret that Erlang nodes need; the default works only on loopback and without logins (asterism)"};

inline constexpr ServiceSetting object_groups_setting{
    .name = "object_groups",
    .type = ServiceSetting::Type::number,
    .standard = "24",
    .least = 24,
    .most = 384,
    .option = "--object-groups",
    .help = "The least number of groups for objects; more than 24 nodes get more by themselves (24)"};

inline constexpr ServiceSetting application_hosts{
    .name = "application_hosts",
    .reaches_outside = true,
    .option = "--application-hosts",
    .help = "The hosts to which applications may send HTTP requests, with commas between them, or * (none)"};

}  // namespace asterism::applications
