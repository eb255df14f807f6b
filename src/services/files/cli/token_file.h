// Tokens with which Hadoop's clients log in, in the file that HADOOP_TOKEN_FILE_LOCATION names.
#pragma once

#include "services/files/cli/remote_files.h"

namespace asterism {

/// Writes the user's tokens, one for each node. Errors: unavailable without authentication; unauthorized.
Task<Status> write_token_file(RemoteFiles& files, std::string path);

}  // namespace asterism
