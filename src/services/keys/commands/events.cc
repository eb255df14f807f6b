#include "services/keys/commands/events.h"

#include <map>

#include "services/keys/commands/channels.h"
#include "services/keys/resp/number.h"

namespace asterism::keys::events {

namespace {

using Event = KeyChange::Event;
constexpr Event deleted{'g', "del"};

/// The commands whose event has another name than they have. Empty: they have none.
BytesView event_name_of(std::string_view command) {
  static const std::map<std::string_view, BytesView> names{{"bitfield", "setbit"},
                                                           {"bitop", "set"},
                                                           {"blpop", "lpop"},
                                                           {"brpop", "rpop"},
                                                           {"bzpopmax", "zpopmax"},
                                                           {"bzpopmin", "zpopmin"},
                                                           {"decr", "incrby"},
                                                           {"decrby", "incrby"},
                                                           {"geoadd", "zadd"},
                                                           {"georadius", "georadiusstore"},
                                                           {"georadiusbymember", "georadiusstore"},
                                                           {"getset", "set"},
                                                           {"hmset", "hset"},
                                                           {"hsetnx", "hset"},
                                                           {"incr", "incrby"},
                                                           {"lpushx", "lpush"},
                                                           {"mset", "set"},
                                                           {"msetnx", "set"},
                                                           {"pfmerge", "pfadd"},
                                                           {"psetex", "set"},
                                                           {"rpushx", "rpush"},
                                                           {"setex", "set"},
                                                           {"setnx", "set"},
                                                           {"sort", "sortstore"},
                                                           {"xack", ""},
                                                           {"xautoclaim", ""},
                                                           {"xclaim", ""},
                                                           {"xreadgroup", ""},
                                                           {"zincrby", "zincr"}};
  const auto found = names.find(command);
  return found != names.end() ? found->second : command;
}

bool has_word(Arguments arguments, std::string_view word) {
  return std::ranges::any_of(arguments, [&](BytesView each) { return is_word(each, word); });
}

/// LMPOP and ZMPOP end with the side, or with that and a count.
BytesView popped_side(Arguments arguments) {
  return arguments[arguments.size() - (is_word(arguments[arguments.size() - 2], "count") ? 3 : 1)];
}

BytesView xgroup_event(BytesView subcommand) {
  constexpr BytesView prefix = "xgroup-";
  for (const BytesView event : {"xgroup-create", "xgroup-setid", "xgroup-destroy"})
    if (is_word(subcommand, event.substr(prefix.size()))) return event;
  return "xgroup-delconsumer";
}

/// For the commands of one type.
BytesView typed_event(std::string_view command, Arguments arguments, const KeyChange& change) {
  if (command.ends_with("lmpop")) return is_word(popped_side(arguments), "left") ? "lpop" : "rpop";
  if (command.ends_with("zmpop")) return is_word(popped_side(arguments), "min") ? "zpopmin" : "zpopmax";
  if (command == "smove") return change.name == arguments[1] ? "srem" : "sadd";
  if (command == "xgroup") return xgroup_event(arguments[1]);
  if (command == "zadd") {
    const auto is_score = [](BytesView each) { return resp::parse_double(each).has_value(); };
    if (has_word({arguments.begin() + 2, std::ranges::find_if(arguments.subspan(2), is_score)}, "incr")) return "zincr";
  }
  return event_name_of(command);
}

/// For the commands of any type. Empty for the others.
BytesView generic_event(std::string_view command, const KeyChange& change) {
  if (command.starts_with("rename")) return change.exists ? "rename_to" : "rename_from";
  if (command == "move") return change.exists ? "move_to" : "move_from";
  if (command == "copy") return "copy_to";
  if (command.starts_with("restore")) return change.exists ? "restore" : "del";
  if (command == "del" || command == "unlink" || command == "getdel") return "del";
  if (!command.contains("expire") && command != "getex" && command != "persist") return "";
  return !change.exists ? "del" : change.expires ? "expire" : "persist";
}

void name_one(std::string_view command, Arguments arguments, KeyChange& change) {
  if (const BytesView event = generic_event(command, change); !event.empty()) {
    // These replace their target by a new key.
    if (event.ends_with("_to") || event == "restore") change.existed = false;
    return change.events.push_back({'g', event});
  }
  const BytesView event = typed_event(command, arguments, change);
  // An empty result that replaces a key only deletes it.
  const bool replaces = event == "set" || event.ends_with("store");
  constexpr BytesView letter_of_type = " $lszht";
  if (!event.empty() && (change.exists || !replaces))
    change.events.push_back({letter_of_type[static_cast<size_t>(change.type)], event});
  if (!change.exists) return change.events.push_back(deleted);
  const bool keeps_expiry = command == "set" && has_word(arguments.subspan(3), "keepttl");
  if (event == "set" && change.expires && !keeps_expiry) change.events.push_back({'g', "expire"});
}

/// The source was changed first, but the push is told first. Both may be one change.
void name_move(std::string_view command, Arguments arguments, std::span<KeyChange> changes) {
  const bool names_ends = command.ends_with("lmove");
  std::swap(changes.front(), changes.back());
  changes.front().events.push_back({'l', !names_ends || is_word(arguments[4], "left") ? "lpush" : "rpush"});
  changes.back().events.push_back({'l', names_ends && is_word(arguments[3], "left") ? "lpop" : "rpop"});
  if (!changes.back().exists) changes.back().events.push_back(deleted);
}

Status publish_one(Keyspace& keys, const KeyChange& change, Event event) {
  const Settings& settings = keys.head.settings;
  if (!settings.has_events(event.letter)) return {};
  if (settings.has_events('K'))
    TRY_STATUS(channels::publish(keys, fmt::format("__keyspace@{}__:{}", change.database, change.name), event.name));
  if (settings.has_events('E'))
    TRY_STATUS(channels::publish(keys, fmt::format("__keyevent@{}__:{}", change.database, event.name), change.name));
  return {};
}

}  // namespace

void name(const Command& command, Arguments arguments, Keyspace& keys) {
  std::span<KeyChange> changes =
      std::span(keys.changes).subspan(std::exchange(keys.named_changes, keys.changes.size()));
  const bool moves = command.name.ends_with("lmove") || command.name.ends_with("rpoplpush");
  // Keys that the command has found expired come before its own changes, and have their event.
  while (!changes.empty() && !changes.front().events.empty()) changes = changes.subspan(1);
  if (moves && !changes.empty()) return name_move(command.name, arguments, changes);
  for (KeyChange& change : changes)
    if (change.events.empty()) name_one(command.name, arguments, change);
}

Status publish(Keyspace& keys, std::span<const KeyChange> changes) {
  for (const KeyChange& change : changes) {
    if (!change.existed) TRY_STATUS(publish_one(keys, change, {'n', "new"}));
    for (const Event event : change.events) TRY_STATUS(publish_one(keys, change, event));
  }
  return {};
}

}  // namespace asterism::keys::events
