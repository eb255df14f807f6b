#include "services/log/kafka/access_changes.h"

namespace asterism::kafka {

constexpr Duration access_changes_limit = 30s;

AccessChanges::AccessChanges(ServiceContext& context, const Client& client)
    : context_(context), client_(client), deadline_(context.executor.now() + access_changes_limit) {}

Task<Status> AccessChanges::change(std::string what, Bytes command) {
  return propose(std::move(what), MetadataState::encode_record(AccessState::section_name, command));
}

Task<Status> AccessChanges::create_role(Role role) {
  using enum Permission;
  std::string what = fmt::format("CREATE ROLE <role {}>", role.name);
  if (!client_.may_on(create, role_resources))
    co_return refuse(what, fmt::format("There is no user {}, and creating one takes CREATE on all roles", role.name));
  if (!client_.principal) co_return co_await change(std::move(what), AccessState::create(role));
  const char* section = AccessState::section_name;
  const Bytes own = AccessState::permit(client_.principal->role(), role_resource(role.name), {alter, drop, authorize});
  co_return co_await propose(std::move(what),
                             MetadataState::encode_records(section, AccessState::create(role), section, own));
}

Status AccessChanges::refuse(std::string_view what, std::string_view reason) const {
  const Status refused = fail(ErrorCode::unauthorized, "{}", reason);
  record(what, refused);
  return refused;
}

Task<Status> AccessChanges::propose(std::string what, Bytes proposed) {
  const auto applied = co_await context_.member.metadata.propose_record(std::move(proposed), deadline_);
  const Status outcome = applied ? Status() : fail(applied.error());
  record(what, outcome);
  co_return outcome;
}

void AccessChanges::record(std::string_view what, const Status& outcome) const {
  context_.audit.change(role_name(client_.principal), client_.address, what, outcome);
}

}  // namespace asterism::kafka
