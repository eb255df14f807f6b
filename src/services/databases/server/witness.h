// Checks base backups against this node's server: the one that a primary has just stored, and the newest that counts.
#pragma once

#include "services/databases/server/catalog.h"
#include "services/databases/server/standby.h"
#include "services/databases/state/page_list.h"
#include "services/databases/state/testimony.h"

namespace asterism::databases {

class Witness {
 public:
  Witness(Postmaster& server, const Standby& standby, Catalog& catalog)
      : server_(server), standby_(standby), catalog_(catalog) {}

  /// Notes that the server's folder has data; until then the server gives no testimony. The server is no witness of the
  /// base backup that it is built from, or that an earlier server in its folder has checked.
  void open(uint64_t built_from) { built_from_ = built_from; }
  /// Notes that the folder is cleared.
  void close() { built_from_.reset(); }
  /// Notes that this base backup and later ones are the server's own, so it is no witness of them.
  void note_own(uint64_t base) { first_own_ = std::min(first_own_, base); }
  /// Checks base backups as they become due. The server must accept connections. Ends only with the server.
  Task<Status> run();

  /// Requests a check of the uploaded base backup, unless it was checked. The primary polls until there is a verdict.
  Testimony on_upload(const proto::BaseCheck& check);
  Testimony on_newest() const;

 private:
  bool is_to_check(uint64_t base) const;
  Testimony on(uint64_t base) const;
  std::optional<proto::BaseCheck> next_check() const;
  Task<Testimony> testify(proto::BaseCheck check);
  Task<Result<std::string>> find_loss(proto::BaseCheck check);
  Task<Status> list_stored_pages(proto::Base base, PageList& pages);
  Task<Status> list_own_pages(PageList& pages);
  Task<Result<std::string>> name_loss(uint32_t database, std::map<DataFile, uint64_t> files);

  Postmaster& server_;
  const Standby& standby_;
  Catalog& catalog_;
  std::optional<uint64_t> built_from_;
  uint64_t first_own_ = UINT64_MAX;
  std::map<uint64_t, Testimony> testimonies_;  // by base backup: the newest, and the last that was checked
  std::optional<proto::BaseCheck> upload_;
};

/// Returns the testimony on the newest base backup from each replica's server that answers.
Task<std::map<NodeId, Testimony>> hear_servers(Member& member, InstanceGroup& group);

}  // namespace asterism::databases
