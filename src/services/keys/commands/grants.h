// A role's grants on the names and prefixes of keys and channels, as Calls carry them. Pure.
#pragma once

#include <vector>

#include "engine/base/bytes.h"

namespace asterism::keys {

struct NameGrant {
  bool is_channel = false, is_prefix = false, reads = false, writes = false;
  BytesView name{};

  void append_to(Bytes& grants) const;
  /// They view `grants`.
  static std::vector<NameGrant> all_in(BytesView grants);
};

/// Writing a key needs the right to read it too.
bool grants_key(BytesView grants, BytesView name, bool writes);
bool grants_publishing(BytesView grants, BytesView channel);
bool grants_some_key(BytesView grants);

}  // namespace asterism::keys
