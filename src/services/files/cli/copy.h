// Copies between the machine and the cluster, and contents on standard output.
#pragma once

#include "services/files/cli/remote_files.h"

namespace asterism {

struct CopyOptions {
  bool replace = false;
  bool json = false;
  bool preserve = false;  // times, owner and permissions, within the cluster
};

/// A file, a directory with all that it holds, or "-": standard input. The file has its name when it is whole.
Task<Status> put_file(RemoteFiles& files, std::string local, std::string remote, CopyOptions options);
/// The reverse; "-" is standard output.
Task<Status> get_file(RemoteFiles& files, std::string remote, std::string local, CopyOptions options);
/// Within the cluster: a file, or a directory with all that it holds.
Task<Status> copy_remote(RemoteFiles& files, std::string from, std::string to, CopyOptions options);
/// A file of this machine, or "-", to the end of one in the cluster.
Task<Status> append_local(RemoteFiles& files, std::string local, std::string remote, CopyOptions options);
Task<Status> print_file(RemoteFiles& files, std::string path);
/// The last kilobyte, and with `follow` appended data, until the user ends it.
Task<Status> print_tail(RemoteFiles& files, std::string path, bool follow);

}  // namespace asterism
