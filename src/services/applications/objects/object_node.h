// Everything of objects that runs on one node.
#pragma once

#include "services/applications/objects/router.h"
#include "services/applications/objects/tenure.h"
#include "services/applications/objects/timer_runner.h"

namespace asterism::applications::objects {

/// Used by one core. The arguments must outlive it. A task that it has returned never ends if it is destroyed first.
class ObjectNode {
 public:
  ObjectNode(const InstanceParts& parts, Store& store);
  ~ObjectNode();

  /// The pid of the Router for the name of an application or of its process `http`. Errors: not_found (the application
  /// has no objects), unavailable.
  Task<Result<Term>> find_router(std::string name);
  /// Serves method::object_call, method::give_up and method::changed.
  Task<Result<Bytes>> serve(RpcMethod method, RpcRequest request);
  size_t loaded_objects() const;
  void report(MetricsPage& page) const;

 private:
  Task<Result<Term>> start_router(std::string name);
  Task<Result<Term>> send(const Call& call);
  Task<Result<Term>> send_once(const Call& call);
  Task<Result<Bytes>> serve_call(RpcRequest request);
  Task<Result<Bytes>> serve_give_up(RpcRequest request);
  Task<Result<Bytes>> serve_changed(std::string application);
  void stop_routers(const std::string& application);
  Tenure& tenure(uint32_t group);
  Instant now() const { return tasks_.executor().now(); }

  HostParts parts_;
  Definitions definitions_;
  std::map<uint32_t, Tenure> tenures_;
  std::map<std::string, uint64_t> routers_;  // processes, by name
  Dispatcher dispatcher_;
  const Router::Parts router_parts_;
  TimerRunner timers_;
  TaskGroup tasks_;
};

}  // namespace asterism::applications::objects
