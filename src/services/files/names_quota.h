// What steps on names change in the quotas above them.
#pragma once

#include "services/files/names_records.h"

namespace asterism {

/// What is stored of a quota. Names are counted in the order of their paths. Until all are, an entry counts if its path
/// is not behind the last one that was counted, whatever was there then.
struct Names::Account {
  Quota quota{.names = 1};          // the directory itself
  std::vector<Bytes> counted_to{};  // the names that lead there from the directory

  Bytes encode() const;
  static Result<Account> decode(BytesView key, BytesView bytes);
  bool counts(const std::vector<Bytes>& names) const { return quota.counted || names <= counted_to; }
};

/// All changes of one step, checked together: a file that is moved within a quota needs no room. Directories without a
/// quota above them cost nothing.
class Names::Charges {
 public:
  /// They must outlive it, unchanged.
  explicit Charges(const Names& names) : names_(names) {}

  /// An entry by itself comes there. Negative: it goes.
  Status add(const std::vector<Above>& quotas, int64_t names, uint64_t bytes);
  /// The stored bytes of the file at the end of the path were so many before. All of its names change.
  Status resize(const Walk& file, uint64_t before);
  /// An entry goes from one place to another with all that is below it. None: from or to nowhere.
  /// Errors: overloaded where that is too much to be counted at once.
  Status move(const Place& top, const std::vector<Above>& from, const std::vector<Above>& to);
  /// Errors: no_space.
  Status finish(Changes& changes);

 private:
  struct Charge {
    Account account;
    int64_t names = 0, bytes = 0;
    bool begins_anew = false;
  };
  Result<Charge*> find(uint64_t directory);
  Status check(uint64_t directory, const Charge& charge) const;

  const Names& names_;
  std::map<uint64_t, Charge> charges_;  // by directories
};

}  // namespace asterism
