// What the hosts of Lua programs share: an application's instance, and the hosts of its objects.
#pragma once

#include "front/service/service.h"
#include "services/applications/fronts.h"
#include "services/applications/journal.h"
#include "services/applications/lua/program.h"
#include "services/applications/process/member_links.h"
#include "services/applications/process/servers.h"
#include "services/applications/registry_group.h"
#include "services/applications/release.h"

namespace asterism::applications {

/// Requests of one program to other services.
inline constexpr size_t effects_at_once_max = 32;

/// The parts of the service, which outlive its instances.
struct InstanceParts {
  const ServiceContext& context;
  RegistryGroup& registry;
  Processes& processes;
  MemberLinks& links;
  Journal& journal;
  Fronts& fronts;
  Servers::LookUp look_up;
};

struct ProgramFacts {
  const std::string& name;  // of the application
  uint64_t version = 0, epoch = 0;
  const Release& release;
  bool hosts_objects = false;
};

/// The application to which a registered name belongs: "chat" of "chat.room".
inline std::string_view application_of(std::string_view name) { return name.substr(0, name.find('.')); }

/// Whether the user has the permission on the application; an empty name stands for all applications.
bool is_permitted(const ServiceContext& context, const std::string& user, Permission permission,
                  std::string_view application);
lua::Sandbox::Limits limits_of(const Release& release);
/// For ProgramHost::description.
Term describe_program(const InstanceParts& parts, const ProgramFacts& facts);
/// For ProgramHost::admit, of an application that acts for the user.
Result<Term> admit_address(const InstanceParts& parts, const std::string& user, const std::string& application,
                           const Term& address);
/// For `process.whereis`: a pid, or nil.
Task<Result<Term>> find_process(const InstanceParts& parts, std::string user, std::string application,
                                std::string name);
/// The changes in the table that an application has passed to `state.write`. Errors: invalid_argument, too_large.
Result<std::vector<command::Write::Change>> encoded_changes(const Term& table);

}  // namespace asterism::applications
