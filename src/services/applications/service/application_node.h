// Everything of applications that runs on one node once it serves: processes, connections and instances.
#pragma once

#include "services/applications/holder.h"
#include "services/applications/objects/object_node.h"
#include "services/applications/process/distribution.h"
#include "services/applications/process/relays.h"

namespace asterism::applications {

/// Used by one core. The arguments must outlive it.
class ApplicationNode {
 public:
  /// `erlang`: whether Erlang nodes are talked to; `mapper_port`: where their epmd is.
  ApplicationNode(const ServiceContext& context, RegistryGroup& registry, objects::Store& store, const NodeInfo& self,
                  bool erlang, uint16_t mapper_port);

  /// Serves the methods of settings.h.
  Result<Bytes> serve(RpcMethod method, const RpcRequest& request);
  Task<void> accept(std::unique_ptr<Stream> stream) { return distribution_.accept(std::move(stream)); }
  Holder& holder() { return holder_; }
  objects::ObjectNode& objects() { return objects_; }
  Servers& servers() { return servers_; }
  std::vector<std::string> erlang_nodes() const { return distribution_.peers(); }
  void report(MetricsPage& page) const;

 private:
  Processes::Surroundings surroundings();
  void forward(const Signal& signal, const Processes::From& account);
  void spawn(const Signal& request, const Processes::From& account);
  void relay(const std::string& node, const std::vector<Signal>& signals);
  Distribution::Options distribution_options(bool erlang, uint16_t mapper_port);
  Task<Result<Term>> look_up(std::string name);
  Result<Bytes> where_is(std::string_view name) const;
  Inspection inspect(const std::string& name) const;

  const ServiceContext& context_;
  RegistryGroup& registry_;
  Processes processes_;
  Servers servers_;
  MemberLinks links_;
  Relays relays_;
  Distribution distribution_;
  Journal journal_;
  Fronts fronts_;
  const InstanceParts parts_;
  Holder holder_;
  objects::ObjectNode objects_;
};

}  // namespace asterism::applications
