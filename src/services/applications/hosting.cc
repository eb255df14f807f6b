#include "services/applications/hosting.h"

#include "services/applications/defects.h"
#include "services/applications/effects.h"
#include "services/applications/erlang/external.h"
#include "services/applications/settings.h"

namespace asterism::applications {

constexpr size_t state_key_bytes_max = 1 << 10, state_write_bytes_max = 512 << 10;
/// What a deletion counts against the limit of a write, beside its key: the letters of `nil`.
constexpr size_t deletion_bytes = 3;

bool is_permitted(const ServiceContext& context, const std::string& user, Permission permission,
                  std::string_view application) {
  if (context.logins == nullptr || user.empty()) return true;
  const std::string resource =
      application.empty() ? std::string(resources) : fmt::format("{}/{}", resources, application);
  return Principal(context.access, user).may(permission, resource);
}

lua::Sandbox::Limits limits_of(const Release& release) {
  return {.memory_bytes = static_cast<size_t>(release.memory_mib) << 20, .busy = release.busy_ms * 1ms};
}

Term describe_program(const InstanceParts& parts, const ProgramFacts& facts) {
  const Release& release = facts.release;
  return named({{"name", Term::binary(facts.name)},
                {"node", Term::binary(Bytes(parts.processes.node()))},
                {"version", Term::integer(static_cast<int64_t>(facts.version))},
                {"epoch", Term::integer(static_cast<int64_t>(facts.epoch))},
                {"port", release.port != 0 ? Term::integer(release.port) : Term::nil()},
                {"settings", release.settings},
                {"skips_init", Term::boolean(parts.context.defects.has(defect::upgrade_without_init))},
                {"objects", release.objects ? Term::boolean(true) : Term::nil()},
                {"hosts_objects", Term::boolean(facts.hosts_objects)},
                {"main", Term::binary(release.main)},
                {"files", release.files}});
}

Result<Term> admit_address(const InstanceParts& parts, const std::string& user, const std::string& application,
                           const Term& address) {
  const bool with_node = address.is(Term::Kind::tuple);
  const BytesView node = node_of(address);
  if (with_node && node != parts.processes.node() && !parts.links.member_named(node)) {
    if (is_permitted(parts.context, user, Permission::write, "")) return address;
    return fail(ErrorCode::unauthorized, "{} needs MODIFY on ALL APPLICATIONS to reach Erlang nodes", user);
  }
  const Term& name = with_node ? address[0] : address;
  const BytesView other = name.text().substr(0, name.text().find('.'));
  if (other == application || is_permitted(parts.context, user, Permission::write, other)) return name;
  return fail(ErrorCode::unauthorized, "{} needs MODIFY on the application {}", user, other);
}

Task<Result<Term>> find_process(const InstanceParts& parts, std::string user, std::string application,
                                std::string name) {
  if (const Process* own = parts.processes.find(application + "." + name)) co_return own->pid();
  CO_TRY_STATUS(admit_address(parts, user, application, Term::binary(name)));
  auto found = co_await parts.look_up(name);
  if (!found && found.error().code == ErrorCode::not_found) co_return Term::nil();
  co_return found;
}

Result<std::vector<command::Write::Change>> encoded_changes(const Term& table) {
  // An empty table of Lua arrives as the empty list.
  if (!table.is(Term::Kind::map) && table != Term())
    return fail(ErrorCode::invalid_argument, "state.write takes a table of values by their keys");
  std::vector<command::Write::Change> changes;
  size_t bytes = 0;
  const auto too_large = [] { return fail(ErrorCode::too_large, "one change of the state has at most 512 KiB"); };
  for (size_t i = 0; i < table.items().size(); i += 2) {
    const Term& key = table[i];
    const Term& value = table[i + 1];
    if (!key.is(Term::Kind::binary) || key.text().size() > state_key_bytes_max)
      return fail(ErrorCode::invalid_argument, "a key of the state is a string of at most 1 KiB");
    command::Write::Change change{.key = Bytes(key.text())};
    if (!value.is_atom("nil")) {
      change.value = encode_term_within(value, state_write_bytes_max);
      if (!change.value) return too_large();
    }
    bytes += change.key.size();
    bytes += change.value ? change.value->size() : deletion_bytes;
    if (bytes > state_write_bytes_max) return too_large();
    changes.push_back(std::move(change));
  }
  return changes;
}

}  // namespace asterism::applications
