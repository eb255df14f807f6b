#include "services/files/s3/ownership.h"

#include "engine/base/ascii.h"
#include "services/files/object_attributes.h"
#include "services/files/s3/public_block.h"
#include "services/files/s3/request.h"
#include "services/files/s3/xml.h"

namespace asterism::s3 {

static constexpr std::string_view ownership_root = "OwnershipControls";

Checked<Ownership> Ownership::named(std::string_view name) {
  constexpr std::string_view all[] = {enforced, "BucketOwnerPreferred", "ObjectWriter"};
  if (const auto found = std::ranges::find(all, name); found != std::end(all)) return Ownership(*found);
  return invalid_argument("The object ownership is BucketOwnerEnforced, BucketOwnerPreferred or ObjectWriter.");
}

Checked<Ownership> Ownership::parse(BytesView document) {
  TRY(const XmlElement controls, parse_document(document, ownership_root));
  const XmlElement* rule = controls.children.size() == 1 ? controls.find("Rule") : nullptr;
  if (Checked<Ownership> found = named(rule != nullptr ? trim(rule->text_of("ObjectOwnership")) : "")) return found;
  return malformed_xml("it has one Rule with BucketOwnerEnforced, BucketOwnerPreferred or ObjectWriter");
}

Ownership Ownership::of(const Names::Attributes& bucket) {
  const auto stored = bucket.find(object_attribute::ownership);
  return stored == bucket.end() ? Ownership("ObjectWriter") : parse(stored->second).value_or(Ownership(enforced));
}

Bytes Ownership::document() const {
  return XmlWriter(ownership_root).open("Rule").text("ObjectOwnership", name_).finish();
}

bool ignores_public_acls(const Names::Attributes& bucket) {
  return Ownership::of(bucket).disables_acls() || PublicBlock::of(bucket).ignores_acls;
}

std::unexpected<Fault> acls_not_supported() {
  return fault(400, "AccessControlListNotSupported", "The bucket does not allow ACLs");
}

}  // namespace asterism::s3
