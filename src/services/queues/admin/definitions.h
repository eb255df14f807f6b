// Imports a definitions file of RabbitMQ: all of it, or nothing.
#pragma once

#include "services/queues/admin/admin.h"

namespace asterism::queues {

struct ImportOptions {
  /// Not empty: only the file's part for this virtual host is imported, with the items that name none. Users are left
  /// out.
  Bytes vhost{};
  /// A file that describes only one other virtual host goes into `vhost`. Otherwise it is refused.
  bool may_rename_vhost = false;
  /// Each virtual host of the file gets RabbitMQ 4's delivery limit as a fallback policy.
  bool sets_delivery_limit = false;
  /// The server cancels the request after this time. The import gives up early enough to undo its changes.
  Duration request_time = 60s;
};

struct ImportReport {
  static constexpr size_t lines_max = 1000;  // of each list; a last line says that there are more

  /// With any, nothing was changed.
  std::vector<Error> problems{};
  std::vector<std::string> notes{};  // what was left out, or added
  uint64_t changes = 0;
};

/// Checks the whole file, also against what exists, and then creates what is missing. If a change fails, the earlier
/// ones are undone, and the error says if that has failed too.
Task<Result<ImportReport>> import_definitions(Admin& admin, const json::object& file, ImportOptions options);

}  // namespace asterism::queues
