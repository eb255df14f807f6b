// The list of hosts that SNS may post to: HOST, HOST:PORT or *.DOMAIN, with commas. Pure.
#pragma once

#include <string_view>

#include "engine/base/result.h"
#include "front/http/url.h"

namespace asterism::queues::aws {

/// Errors: invalid_argument, naming the entry.
Status check_allowed_hosts(std::string_view list);
/// An entry without a port allows the usual port of the URL's scheme.
bool is_allowed_host(std::string_view list, const Url& url);

}  // namespace asterism::queues::aws
