// What the consensus group of applications knows: their code, their state, and which node holds each. Pure: commands
// and queries over an ordered map. It reads no clock: see src/services/applications/README.md for the leases.
#pragma once

#include "engine/base/defects.h"
#include "engine/storage/ordered_map.h"
#include "services/applications/registry_format.h"

namespace asterism::applications {

/// The map must outlive it.
class Registry {
 public:
  static constexpr size_t applications_max = 256, versions_max = 8, listed_keys_max = 1000,
                          listed_bytes_wanted = 1 << 20;
  static constexpr size_t state_keys_max = 100'000, state_bytes_max = 64 << 20;

  explicit Registry(OrderedMap& map, Defects defects = {}) : map_(map), defects_(std::move(defects)) {}

  /// Returns the term of the command's outcome. `index` is the command's in the log. A rejected command changes
  /// nothing. Errors: not_found, invalid_argument, too_large, unsupported, and wrong_epoch if the sender is no longer
  /// the holder.
  Result<Term> apply(uint64_t index, const Command& command);
  /// Returns the term of the query's outcome. Errors: not_found, unsupported, wrong_epoch.
  Result<Term> answer(const Query& query) const;
  Result<std::vector<Record>> records() const;
  /// The Record::objects_id of removed applications whose objects are still to be dropped.
  Result<std::vector<uint64_t>> dropped_objects() const;
  /// The node's RenewalCount.
  Result<uint64_t> renewals(NodeId node) const;

 private:
  using Changes = std::vector<OrderedMap::Change>;

  Result<Term> take(uint64_t index, const command::Deploy& deploy);
  Result<Term> take(uint64_t index, const command::RollBack& roll_back);
  Result<Term> take(uint64_t index, const command::Start& start);
  Result<Term> take(uint64_t index, const command::Stop& stop);
  Result<Term> take(uint64_t index, const command::Remove& remove);
  Result<Term> take(uint64_t index, const command::Move& move);
  Result<Term> take(uint64_t index, const command::Assign& assign);
  Result<Term> take(uint64_t index, const command::Renew& renew);
  Result<Term> take(uint64_t index, const command::Claim& claim);
  Result<Term> take(uint64_t index, const command::Ready& ready);
  Result<Term> take(uint64_t index, const command::Release& release);
  Result<Term> take(uint64_t index, const command::Write& write);
  Result<Term> take(uint64_t index, const command::Trouble& trouble);
  Result<Term> take(uint64_t index, const command::Forget& forget);
  Result<Term> take(uint64_t index, const command::Unknown& unknown);

  Result<Term> look_up(const query::List& list) const;
  Result<Term> look_up(const query::Find& wanted) const;
  Result<Term> look_up(const query::Code& code) const;
  Result<Term> look_up(const query::Read& read) const;
  Result<Term> look_up(const query::Keys& keys) const;
  Result<Term> look_up(const query::Entries& wanted) const;
  Result<Term> look_up(const query::Unknown& unknown) const;

  Result<Record> find(const std::string& name) const;
  Result<Record> find_in_epoch(const std::string& name, uint64_t epoch) const;
  Result<std::optional<StoredRelease>> find_release(const std::string& name, uint64_t version) const;
  Status scan_state(const std::string& name, const Bytes& prefix, const Term& after,
                    const std::function<bool(BytesView key, BytesView value)>& goes_on) const;
  Status take_port(const StoredRelease& release, Record& record) const;
  Status count_renewal(NodeId node, Changes& changes) const;
  Status delete_range(const registry_key::Range& range, Changes& changes) const;
  Result<Term> begin_epoch(uint64_t index, Record record);
  Result<Term> store(const Record& record, Changes changes = {});

  OrderedMap& map_;
  const Defects defects_;
};

}  // namespace asterism::applications
