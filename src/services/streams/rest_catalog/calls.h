// The operations of Iceberg's REST catalog. A namespace is a schema of SQL, and a table one of its relations.
#pragma once

#include "engine/runtime/compute.h"
#include "services/streams/database/cluster_database.h"

namespace asterism::streams::iceberg {

struct RestCall {
  const ServiceContext& context;
  ClusterDatabase& database;  // its schema includes all changes made before the request
  Semaphore& computations;
  const HttpRequest& request;
  Requester requester;
  json::object body{};
  std::string schema{}, table{};  // the names from the request's path

  /// Runs `work` by run_computation(), once `computations` grants a permit.
  template <class Work>
  Task<std::invoke_result_t<Work&>> compute(Work work) {
    const Semaphore::Permit turn = co_await computations.acquire();
    co_return co_await run_computation(context.compute, 1ms, std::move(work));
  }
};

/// An empty object becomes a response without a body.
using RestAnswer = SqlResult<json::object>;

struct RestOperation {
  /// Method and path as in the specification: "GET /v1/{prefix}/namespaces/{namespace}". This catalog has no prefix.
  std::string_view endpoint;
  Task<RestAnswer> (*serve)(RestCall&);
  std::string_view audited_as{};
};

std::span<const RestOperation> rest_operations();

}  // namespace asterism::streams::iceberg
