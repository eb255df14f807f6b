#include "services/files/s3/public_block.h"

#include "engine/base/ascii.h"
#include "services/files/object_attributes.h"
#include "services/files/s3/request.h"
#include "services/files/s3/xml.h"

namespace asterism::s3 {

namespace {

constexpr std::string_view public_block_root = "PublicAccessBlockConfiguration";
constexpr std::pair<std::string_view, bool PublicBlock::*> public_block_flags[] = {
    {"BlockPublicAcls", &PublicBlock::refuses_acls},
    {"IgnorePublicAcls", &PublicBlock::ignores_acls},
    {"BlockPublicPolicy", &PublicBlock::refuses_policies},
    {"RestrictPublicBuckets", &PublicBlock::restricts_policies}};

}  // namespace

Checked<PublicBlock> PublicBlock::parse(BytesView document) {
  TRY(const XmlElement configuration, parse_document(document, public_block_root));
  PublicBlock block;
  for (const XmlElement& element : configuration.children) {
    const auto flag =
        std::ranges::find_if(public_block_flags, [&](const auto& each) { return each.first == element.name; });
    const std::string value = folded(trim(element.text));
    if (flag == std::end(public_block_flags) || (value != "true" && value != "false"))
      return malformed_xml("each of its four settings is true or false");
    block.*flag->second = value == "true";
  }
  return block;
}

PublicBlock PublicBlock::of(const Names::Attributes& bucket) {
  constexpr PublicBlock all{
      .refuses_acls = true, .ignores_acls = true, .refuses_policies = true, .restricts_policies = true};
  const auto stored = bucket.find(object_attribute::public_block);
  return stored == bucket.end() ? PublicBlock() : parse(stored->second).value_or(all);
}

Bytes PublicBlock::document() const {
  XmlWriter xml(public_block_root);
  for (const auto& [name, flag] : public_block_flags) xml.flag(name, this->*flag);
  return xml.finish();
}

}  // namespace asterism::s3
