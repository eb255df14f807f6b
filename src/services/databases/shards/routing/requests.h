// The messages of the extended protocol, which a router takes apart and puts together again. Pure.
#pragma once

#include "front/postgres/requests.h"
#include "services/databases/shards/routing/sql_errors.h"

namespace asterism::databases::shards {

using wire::append_query;
using wire::BindRequest;
using wire::described_types;
using wire::ExecuteRequest;
using wire::Parameter;
using wire::ParseRequest;
using wire::Subject;

/// The result points into the body. Errors: SQL's.
template <class Request>
Result<Request> decode_request(BytesView body) {
  Result<Request> request = Request::decode(body);
  if (!request) return sql_error(state::protocol_violation, request.error().message);
  return request;
}

/// Adds two command tags: "UPDATE 2" and "UPDATE 3" give "UPDATE 5". `first` may be empty.
std::string sum_of_tags(std::string_view first, std::string_view second);

}  // namespace asterism::databases::shards
