#include "services/keys/redis/local_commands.h"

#include "services/keys/commands/command_index.h"

namespace asterism::keys::local {

const std::map<std::string_view, const LocalCommand*>& all() {
  static const auto by_name = [] {
    std::map<std::string_view, const LocalCommand*> commands;
    for (const LocalCommands part : {acl_commands(), activity_commands(), client_commands(), cluster_commands(),
                                     config_commands(), connection_commands(), info_commands(), sentinel_commands(),
                                     server_commands(), subscriber_commands(), sync_commands(), transaction_commands()})
      for (const LocalCommand& each : part) commands[each.command.name] = &each;
    return commands;
  }();
  return by_name;
}

const LocalCommand* find(BytesView name) {
  static const auto by_name = [] {
    CommandIndex<LocalCommand> commands;
    for (const auto& [known, command] : all()) commands.add(known, *command);
    return commands;
  }();
  return by_name.find(name);
}

}  // namespace asterism::keys::local
