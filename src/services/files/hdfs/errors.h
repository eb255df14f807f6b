// Errors as Hadoop's clients know them: by the name of a Java class, which they instantiate.
#pragma once

#include <string>
#include <string_view>

#include "engine/base/result.h"

namespace asterism::hdfs {

namespace java {

inline constexpr std::string_view access_control = "org.apache.hadoop.security.AccessControlException";
inline constexpr std::string_view acl = "org.apache.hadoop.hdfs.protocol.AclException";
inline constexpr std::string_view already_being_created =
    "org.apache.hadoop.hdfs.protocol.AlreadyBeingCreatedException";
inline constexpr std::string_view file_already_exists = "org.apache.hadoop.fs.FileAlreadyExistsException";
inline constexpr std::string_view file_not_found = "java.io.FileNotFoundException";
inline constexpr std::string_view illegal_argument = "org.apache.hadoop.HadoopIllegalArgumentException";
inline constexpr std::string_view io = "java.io.IOException";
inline constexpr std::string_view lease_expired = "org.apache.hadoop.hdfs.server.namenode.LeaseExpiredException";
inline constexpr std::string_view no_such_method = "org.apache.hadoop.ipc.RpcNoSuchMethodException";
inline constexpr std::string_view parent_not_directory = "org.apache.hadoop.fs.ParentNotDirectoryException";
inline constexpr std::string_view path_is_not_empty_directory = "org.apache.hadoop.fs.PathIsNotEmptyDirectoryException";
inline constexpr std::string_view names_quota_exceeded = "org.apache.hadoop.hdfs.protocol.NSQuotaExceededException";
inline constexpr std::string_view bytes_quota_exceeded = "org.apache.hadoop.hdfs.protocol.DSQuotaExceededException";
/// The client asks again, the same node or, of several, another one.
inline constexpr std::string_view retriable = "org.apache.hadoop.ipc.RetriableException";
inline constexpr std::string_view rpc_server = "org.apache.hadoop.ipc.RpcServerException";
inline constexpr std::string_view standby = "org.apache.hadoop.ipc.StandbyException";
inline constexpr std::string_view unsupported_operation = "java.lang.UnsupportedOperationException";
inline constexpr std::string_view version_mismatch = "org.apache.hadoop.ipc.RPC$VersionMismatch";

}  // namespace java

struct RemoteException {
  std::string java_class;
  std::string message;

  RemoteException(std::string name, std::string text) : java_class(std::move(name)), message(std::move(text)) {}
  /// For errors that have no class of their own in ClientProtocol.
  RemoteException(const Error& error);  // NOLINT: implicit by purpose
};

}  // namespace asterism::hdfs
