// ACL, which shows the cluster's roles as Redis's users. Only `asterism user` and CQL change them.
#include <fmt/ranges.h>

#include "engine/runtime/slices.h"
#include "services/keys/commands/grants.h"
#include "services/keys/commands/table.h"
#include "services/keys/redis/local_commands.h"

namespace asterism::keys::local::acl {

namespace {

using Rules = std::vector<std::string>;

struct User {
  bool is_on = true, is_superuser = true;
  Rules keys{}, channels{};
  /// Rights on some whole databases, which Redis 7.0 cannot express: a rule for keys, and the databases' numbers.
  std::map<std::string, std::vector<uint32_t>> databases{};

  const char* commands() const { return is_superuser ? "+@all" : "+@all -@admin"; }
};

std::string glob_of(const NameGrant& grant) {
  std::string glob;
  for (const char letter : grant.name) glob.append(BytesView("*?[]\\").contains(letter), '\\') += letter;
  return grant.is_prefix ? glob + '*' : glob;
}

std::string key_rule(const NameGrant& grant) {
  return (!grant.writes ? "%R~" : !grant.reads ? "%W~" : "~") + glob_of(grant);
}

User user_named(const Server& server, const std::string& name) {
  if (server.context.logins == nullptr) return {.keys = {"~*"}, .channels = {"&*"}};
  const Principal role(server.context.access, name);
  User user{.is_on = role.rights().login, .is_superuser = role.rights().superuser};
  const Calls calls = server.begin_calls(role);
  const auto grant_on = [&](uint32_t database) {
    return NameGrant{.is_prefix = true,
                     .reads = (calls.unreadable >> database & 1) == 0,
                     .writes = (calls.unwritable >> database & 1) == 0};
  };
  for (uint32_t database = 0; database < keys::databases; ++database)
    if (const NameGrant all = grant_on(database); all.reads || all.writes)
      user.databases[key_rule(all)].push_back(database);
  if (user.databases.size() == 1 && user.databases.begin()->second.size() == keys::databases)
    user.keys.push_back(user.databases.extract(user.databases.begin()).key());
  if (const NameGrant all = grant_on(channels_database); all.reads || all.writes) user.channels.emplace_back("&*");
  for (const NameGrant& grant : NameGrant::all_in(calls.grants))
    grant.is_channel ? user.channels.push_back('&' + glob_of(grant)) : user.keys.push_back(key_rule(grant));
  return user;
}

/// A superuser sees all roles, and any other its own.
std::vector<std::string> visible_names(const Client& client) {
  if (!client.user || !client.user->rights().superuser) return {client.user_name()};
  std::vector<std::string> names;
  for (const auto& [name, role] : client.server.context.access.roles()) names.push_back(name);
  return names;
}

std::string line_of(const std::string& name, const User& user) {
  Rules words{"user", name, user.is_on ? "on" : "off"};
  words.insert(words.end(), user.keys.begin(), user.keys.end());
  if (user.channels.empty()) words.emplace_back("resetchannels");
  words.insert(words.end(), user.channels.begin(), user.channels.end());
  words.emplace_back(user.commands());
  for (const auto& [rule, numbers] : user.databases)
    words.push_back(fmt::format("(db={} {} {})", fmt::join(numbers, ","), rule, user.commands()));
  return fmt::to_string(fmt::join(words, " "));
}

void write_words(resp::Reply& reply, const Rules& words) {
  for (const std::string& word : words) reply.bulk(word);
}

void describe(resp::Reply& reply, const User& user, bool takes_any_password) {
  Rules flags{user.is_on ? "on" : "off"};
  if (takes_any_password) flags.emplace_back("nopass");
  reply.map(6);
  reply.bulk("flags");
  reply.set(flags.size());
  write_words(reply, flags);
  reply.bulk("passwords");
  reply.array(0);
  write_words(reply, {"commands", user.commands(), "keys", fmt::to_string(fmt::join(user.keys, " ")), "channels",
                      fmt::to_string(fmt::join(user.channels, " ")), "selectors"});
  reply.array(user.databases.size());
  for (const auto& [rule, numbers] : user.databases) {
    reply.map(4);
    write_words(reply, {"commands", user.commands(), "keys", rule, "channels", "", "databases",
                        fmt::to_string(fmt::join(numbers, ","))});
  }
}

Status list_category(Request& request) {
  const std::map<std::string, uint32_t> categories{
      {"blocking", flag::blocks}, {"read", flag::reads}, {"write", flag::writes}};
  Rules names;
  const bool has_category = request.left() > 0;
  for (const auto& [category, flag] : categories) {
    if (!has_category) names.push_back(category);
    if (!request.option(category)) continue;
    for (const Command* command : all_commands())
      if (command->has(flag)) names.emplace_back(command->name);
  }
  if (request.left() > 0) return refuse("ERR Unknown category '{}'", request.next().substr(0, 128));
  request.reply.array(names.size());
  write_words(request.reply, names);
  return {};
}

Task<Status> acl(Request& request) {
  resp::Reply& reply = request.reply;
  const std::vector<std::string> names = visible_names(request.client);
  if (request.left() == 1 && request.option("whoami")) {
    reply.bulk(request.client.user_name());
  } else if (request.left() == 1 && request.option("users")) {
    reply.array(names.size());
    write_words(reply, names);
  } else if (request.left() == 1 && request.option("list")) {
    reply.array(names.size());
    Slicer slicer;
    for (const std::string& name : names) {
      co_await slicer.after_call();
      reply.bulk(line_of(name, user_named(request.server, name)));
    }
  } else if (request.left() == 2 && request.option("getuser")) {
    const std::string name(request.next());
    if (std::ranges::count(names, name) == 0)
      reply.null();
    else
      describe(reply, user_named(request.server, name), request.server.context.logins == nullptr);
  } else if (request.left() <= 2 && request.option("cat")) {
    co_return list_category(request);
  } else {
    co_return refuse(
        "ERR ACL only shows the cluster's roles, by WHOAMI, USERS, LIST, GETUSER and CAT; change them with `asterism "
        "user`, as in: asterism user grant app select modify --on \"key cart:*\"");
  }
  co_return Status();
}

}  // namespace

constexpr LocalCommand table[] = {{{"acl", -2}, acl}};

}  // namespace asterism::keys::local::acl

asterism::keys::local::LocalCommands asterism::keys::local::acl_commands() { return acl::table; }
