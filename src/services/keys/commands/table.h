// All commands that work on keys, channels and scripts, and how one is run. Pure.
#pragma once

#include "services/keys/commands/call.h"

namespace asterism::keys {

using Commands = std::span<const Command>;

// One for each file of this folder.
Commands bit_commands();
Commands channel_commands();
Commands database_commands();
Commands dump_commands();
Commands function_commands();
Commands geo_commands();
Commands hash_commands();
Commands hash_expiry_commands();
Commands hyperloglog_commands();
Commands json_read_commands();
Commands json_write_commands();
Commands key_commands();
Commands lcs_commands();
Commands list_commands();
Commands script_commands();
Commands set_commands();
Commands sort_commands();
Commands sorted_set_commands();
Commands sorted_set_range_commands();
Commands stream_commands();
Commands stream_group_commands();
Commands stream_info_commands();
Commands string_commands();

const std::vector<const Command*>& all_commands();
/// In any letter case. Null: there is none.
const Command* find_command(BytesView name);

/// Checks arity, permission and slots, runs the command, and writes its reply, which may be an error reply. Errors,
/// after which the caller drops the keyspace's changes: too_large, corrupt, io.
Status execute(const Command& command, Arguments arguments, Caller& caller, Keyspace& keys, resp::Reply& reply);
/// For a command with flag::audited: "FLUSHDB 3". Empty for a subcommand that is not audited.
std::string act_of(const Command& command, Arguments arguments, uint32_t database);

}  // namespace asterism::keys
