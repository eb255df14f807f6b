// A bucket's PublicAccessBlockConfiguration. Pure.
#pragma once

#include "services/files/names.h"
#include "services/files/s3/fault.h"

namespace asterism::s3 {

struct PublicBlock {
  bool refuses_acls = false, ignores_acls = false;
  bool refuses_policies = false, restricts_policies = false;

  static Checked<PublicBlock> parse(BytesView document);
  /// Returns the bucket's configuration, or one that blocks nothing if the bucket has none.
  static PublicBlock of(const Names::Attributes& bucket);
  /// Returns the XML document, with all four settings.
  Bytes document() const;
};

}  // namespace asterism::s3
