#include "services/keys/redis/local_commands.h"

#include "engine/base/ascii.h"

namespace asterism::keys::local {

const std::map<std::string_view, const LocalCommand*>& all() {
  static const auto by_name = [] {
    std::map<std::string_view, const LocalCommand*> commands;
    for (const LocalCommands part :
         {cluster_commands(), connection_commands(), server_commands(), subscriber_commands(), transaction_commands()})
      for (const LocalCommand& each : part) commands[each.command.name] = &each;
    return commands;
  }();
  return by_name;
}

const LocalCommand* find(BytesView name) {
  constexpr size_t longer_than_any = 32;
  const auto found = all().find(folded(name.substr(0, longer_than_any)));
  return found == all().end() ? nullptr : found->second;
}

}  // namespace asterism::keys::local
