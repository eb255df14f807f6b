// What an application asks of tables, topics, files, keys and web servers.
#pragma once

#include "front/service/fence.h"
#include "front/service/service.h"
#include "services/applications/erlang/term.h"

namespace asterism::applications {

/// `request`: {Name, Arguments…}, as lua/application.lua makes it; the names begin with db, log, files, http or crypto.
/// It acts for `user` (front/service/neighbours.h), and writes to topics and files with the fence. Errors: those of the
/// service that is asked.
Task<Result<Term>> perform_effect(const ServiceContext& context, std::string user, Fence fence, Term request);

/// A map with lower-case names. Of repeated headers the first is kept.
Term headers_term(const HttpHeaders& headers);
/// A map from each name to the list of its values, in their order.
Term values_by_name(const std::vector<std::pair<std::string, std::string>>& pairs);
/// The same with lower-case names.
Term header_values_term(HttpHeaders headers);
/// Errors: invalid_argument, also for headers that frame the message.
Result<HttpHeaders> headers_from(const Term& map);
/// A map whose keys are these binaries.
Term named(std::initializer_list<std::pair<std::string_view, Term>> members);

}  // namespace asterism::applications
