// The HTTP routes of applications, for the command and the console: see docs/services/applications/deploying.md.
#pragma once

#include "front/service/json_router.h"
#include "services/applications/service/application_node.h"

namespace asterism::applications {

/// The arguments must outlive it. `node` is empty until the service has started.
class Routes {
 public:
  Routes(const ServiceContext& context, RegistryGroup& registry, objects::Store& store,
         std::optional<ApplicationNode>& node)
      : context_(context), registry_(registry), objects_(store), node_(node) {}

  std::vector<ServiceRoute> all();

 private:
  struct Asked {
    std::string user, name;
    Term body;
  };
  struct Action {
    std::string_view path;
    Permission permission;
    bool runs_code;
    std::vector<JsonMember> members;  // of the body, beside "name"
    std::function<Task<Result<Term>>(Asked)> run;
  };

  Task<Result<Bytes>> serve(const Action& action, JsonCall& call);
  Task<Result<Bytes>> list(const JsonCall& call);
  Task<Result<Term>> deploy(Asked asked);
  Task<Result<Term>> move(Asked asked);
  Task<Result<Term>> change(Command command);
  Task<Result<Term>> call(Asked asked);
  Task<Result<Term>> inspect(Asked asked);
  Task<Result<Term>> state(Asked asked);
  Task<Result<Term>> show_objects(Asked asked);
  Task<Result<Term>> listen(Asked asked);
  Task<Status> listen_on(NodeId node, Bytes announcement, Instant until);
  Result<NodeId> find_node(const Term& name) const;
  Term describe(const Record& record) const;
  Instant deadline() const;

  const ServiceContext& context_;
  RegistryGroup& registry_;
  objects::Store& objects_;
  std::optional<ApplicationNode>& node_;
};

}  // namespace asterism::applications
