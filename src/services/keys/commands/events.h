// Keyspace events, which are made of the changes that a Keyspace has noted. Pure.
#pragma once

#include "services/keys/commands/command.h"
#include "services/keys/store/keyspace.h"

namespace asterism::keys::events {

/// Gives the changes that have no events yet those of the command that has made them.
void name(const Command& command, Arguments arguments, Keyspace& keys);
Status publish(Keyspace& keys, std::span<const KeyChange> changes);

}  // namespace asterism::keys::events
