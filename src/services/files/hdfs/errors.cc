#include "services/files/hdfs/errors.h"

#include "services/files/names.h"

namespace asterism::hdfs {

namespace {

std::string_view class_of(const Error& error) {
  if (Names::is_below_file(error) || Names::is_directory(error)) return java::file_not_found;
  if (Names::is_being_written(error)) return java::already_being_created;
  switch (error.code) {
    case ErrorCode::invalid_argument:
    case ErrorCode::too_large:
      return java::illegal_argument;
    case ErrorCode::not_found:
      return java::file_not_found;
    case ErrorCode::already_exists:
      return java::file_already_exists;
    case ErrorCode::unsupported:
      return java::unsupported_operation;
    case ErrorCode::unauthorized:
      return java::access_control;
    case ErrorCode::unavailable:
    case ErrorCode::overloaded:
    case ErrorCode::not_leader:
    case ErrorCode::wrong_epoch:
      return java::retriable;
    case ErrorCode::no_space:
      if (error.message.starts_with(Names::names_quota)) return java::names_quota_exceeded;
      return error.message.starts_with(Names::bytes_quota) ? java::bytes_quota_exceeded : java::io;
    case ErrorCode::timeout:  // it may have happened: clients must not retry automatically
    case ErrorCode::closed:
    case ErrorCode::corrupt:
    case ErrorCode::io:
    case ErrorCode::internal:
      return java::io;
  }
  return java::io;
}

}  // namespace

RemoteException::RemoteException(const Error& error) : RemoteException(std::string(class_of(error)), error.message) {}

}  // namespace asterism::hdfs
