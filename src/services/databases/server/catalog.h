// What a node does in SQL as the server's superuser.
#pragma once

#include "services/databases/server/postmaster.h"

namespace asterism::databases {

class Catalog {
 public:
  /// A login creates no database while there are so many.
  static constexpr uint64_t created_databases_max = 100;

  explicit Catalog(Postmaster& server) : server_(server) {}

  /// On the primary it creates or alters the login's role, and creates its database. On a standby it only checks both.
  /// Errors: invalid_argument if a retry cannot help.
  Task<Status> prepare(const proto::Login& login);
  /// A JSON array with `name`, `owner`, `bytes` and `sessions` of each.
  Task<Result<Bytes>> list_databases();
  Task<Status> end_sessions();

 private:
  Task<Result<TextRow>> query(std::string text, size_t columns = 0);

  Postmaster& server_;
  Semaphore preparing_{1};
  std::unique_ptr<Link> idle_link_;
};

}  // namespace asterism::databases
