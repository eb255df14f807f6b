// The role that keeps the rights of users in clusters whose first role was created before chains had permissions.
#pragma once

namespace asterism {

inline constexpr const char* chain_resources = "chains";
/// Every user has this role's permissions on chains. AccessState adds it to those clusters, with ALTER on all chains.
inline constexpr const char* all_chain_users = "all_chain_users";

}  // namespace asterism
