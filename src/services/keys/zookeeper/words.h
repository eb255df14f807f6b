// The four-letter words that health checks and monitors send in place of a handshake.
#pragma once

#include "services/keys/zookeeper/server.h"

namespace asterism::keys::zookeeper {

/// No handshake begins with four letters: its length would be above every limit.
bool is_word(BytesView start);
/// Needs no login, and creates no group.
Task<std::string> answer_word(Server& server, BytesView word);

}  // namespace asterism::keys::zookeeper
