// The section "restores" of the metadata log: the restores that have not ended, and what rests until they do
// (docs/internals/backups.md#resting).
#pragma once

#include "engine/base/time.h"
#include "engine/cluster/metadata_log.h"

namespace asterism {

/// Of restores that would write the same data, only the latest keeps its claim. Whoever writes for a restore has seen
/// that claim in the latest metadata within this time.
inline constexpr Duration restore_claim_lease = 2s;

/// A command is its kind, the restore's id, and two arguments. Errors of commands: corrupt, too_large; closed if the
/// restore has ended, is ending, or has lost its claim.
class OpenRestores final : public MetadataSection {
 public:
  static constexpr const char* section_name = "restores";
  static constexpr size_t restores_max = 64;
  /// Of an id with its progress; of all resting names with their services and ids.
  static constexpr size_t restore_bytes_max = 32 << 10, resting_bytes_max = 24 << 20;

  struct Claim {
    Bytes attempt{};      // random, for one run of the command. Empty: the restore has no claim
    std::string scope{};  // what it writes: "", "service/" or "service/item/". No claim's scope begins with another's
  };
  struct Restore {
    Bytes progress{};  // JSON, see backups.h
    Claim claim{};
    bool is_ending = false;  // what rests is being woken, and nothing more is put to rest
  };
  struct Resting {
    std::string service, name;
    auto operator<=>(const Resting&) const = default;
  };

  /// Adds the restore, or takes an open one with this id over.
  static Bytes begin(BytesView id, BytesView progress);
  /// The same, and ends the claims whose scopes overlap. The outcome is empty if there were none.
  static Bytes begin(BytesView id, BytesView progress, const Claim& claim);
  /// With an attempt, only if that still has the claim.
  static Bytes advance(BytesView id, BytesView progress, BytesView attempt = {});
  /// Takes the name over from another restore.
  static Bytes put_to_rest(BytesView id, const Resting& resting);
  /// These two may be repeated. The second forgets the restore and its resting names.
  static Bytes begin_ending(BytesView id);
  static Bytes end(BytesView id);

  /// By id.
  const std::map<Bytes, Restore>& all() const { return restores_; }
  /// An empty attempt needs no claim. Errors: closed.
  Status check_claim(const Bytes& id, BytesView attempt) const;
  bool is_resting(const Resting& resting) const { return resting_.contains(resting); }
  std::vector<std::string> resting_names(BytesView id, std::string_view service) const;

  Result<Bytes> apply(uint64_t index, BytesView command) override;
  Bytes snapshot() const override;
  Status restore(BytesView snapshot) override;

 private:
  Status take(BytesView command, Bytes& outcome);
  bool end_claims_of(std::string_view scope);
  Status add_resting(const Bytes& id, Resting resting);
  void forget(const Bytes& id);

  std::map<Bytes, Restore> restores_;
  std::map<Resting, Bytes> resting_;  // with the id of its restore, which is in restores_
  size_t resting_bytes_ = 0;
};

}  // namespace asterism
