#include "services/files/s3/description.h"

#include <fmt/ranges.h>

#include "engine/base/ascii.h"
#include "engine/base/base64.h"
#include "engine/base/utf8.h"
#include "services/files/names_objects.h"
#include "services/files/object_attributes.h"

namespace asterism::s3 {

namespace {

constexpr uint8_t digests_version = 1;

Checked<Pairs> check_tags(Pairs tags, size_t tags_max) {
  constexpr size_t key_max = 128, value_max = 256;
  const auto invalid = [](std::string why) { return fault(400, "InvalidTag", std::move(why)); };
  if (tags.size() > tags_max) return invalid(fmt::format("There are at most {} tags.", tags_max));
  std::ranges::sort(tags);
  for (const auto& [key, value] : tags)
    if (key.empty() || count_characters(key) > key_max || count_characters(value) > value_max || !is_utf8(key + value))
      return invalid(
          fmt::format("A tag has a key of 1 to {} characters, and a value of up to {}.", key_max, value_max));
  if (std::ranges::adjacent_find(tags, {}, &Pairs::value_type::first) != tags.end())
    return invalid("Cannot provide multiple Tags with the same key");
  return tags;
}

/// Runs of equal parts: their number, size and checksum.
Bytes encode_parts(const std::vector<Digests::Part>& parts, bool with_checksums) {
  Bytes bytes;
  ByteWriter out(bytes);
  for (size_t begin = 0, end = 0; begin < parts.size(); begin = end) {
    const Digests::Part& part = parts[begin];
    while (end < parts.size() && (with_checksums ? parts[end] == part : parts[end].bytes == part.bytes)) ++end;
    out.varint(end - begin);
    out.varint(part.bytes);
    out.sized(with_checksums ? BytesView(part.checksum) : "");
  }
  return bytes;
}

}  // namespace

Bytes encode_pairs(const Pairs& pairs) {
  Bytes bytes;
  ByteWriter out(bytes);
  for (const auto& [name, value] : pairs) {
    out.sized(name);
    out.sized(value);
  }
  return bytes;
}

Pairs decode_pairs(BytesView bytes) {
  Pairs pairs;
  for (ByteReader in(bytes); !in.at_end();) {
    const BytesView name = in.sized();
    pairs.emplace_back(name, in.sized());
  }
  return pairs;
}

const std::string* find_pair(const Pairs& pairs, std::string_view name) {
  const auto found = std::ranges::find(pairs, name, &Pairs::value_type::first);
  return found != pairs.end() ? &found->second : nullptr;
}

BytesView attribute_of(const Names::Attributes& attributes, const std::string& name) {
  const auto found = attributes.find(name);
  return found != attributes.end() ? BytesView(found->second) : "";
}

Checked<Pairs> headers_to_store(const HttpHeaders& headers) {
  constexpr std::string_view metadata = "x-amz-meta-";
  constexpr std::string_view kept[] = {"cache-control",    "content-disposition",
                                       "content-language", "content-type",
                                       "expires",          "x-amz-website-redirect-location"};
  Pairs stored;
  size_t metadata_bytes = 0;
  for (const auto& [name, value] : headers) {
    if (name.starts_with(metadata)) {
      // The name of a parameter or of a form's field may be any bytes, and becomes that of a header.
      if (name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789!#$%&'*+-.^_`|~") != name.npos)
        return invalid_argument("The name of a header x-amz-meta-… has a character that HTTP does not allow.");
      metadata_bytes += name.size() - metadata.size() + value.size();
      stored.emplace_back(name, value);
    } else if (name == "content-encoding") {
      std::vector<std::string_view> codings = list_items(value);
      const bool was_framed = std::erase_if(codings, [](auto each) { return folded(each) == "aws-chunked"; }) > 0;
      if (!codings.empty()) stored.emplace_back(name, was_framed ? fmt::to_string(fmt::join(codings, ", ")) : value);
    } else if (std::ranges::count(kept, name) > 0) {
      stored.emplace_back(name, value);
    }
  }
  if (metadata_bytes > metadata_bytes_max || encode_pairs(stored).size() > headers_bytes_max)
    return fault(400, "MetadataTooLarge",
                 fmt::format("Metadata has at most {} bytes, and {} with the other stored headers.", metadata_bytes_max,
                             headers_bytes_max));
  return stored;
}

Checked<Pairs> parse_tags(std::string_view query) {
  Pairs tags;
  for (const auto part : std::views::split(query, '&')) {
    const std::string_view pair(part);
    if (pair.empty()) continue;
    const size_t equals = std::min(pair.find('='), pair.size());
    TRY(std::string key, percent_decode(pair.substr(0, equals), true));
    TRY(std::string value, percent_decode(pair.substr(std::min(equals + 1, pair.size())), true));
    tags.emplace_back(std::move(key), std::move(value));
  }
  return check_tags(std::move(tags), object_tags_max);
}

Checked<Pairs> parse_tags(const XmlElement& tagging, size_t tags_max) {
  const XmlElement* set = tagging.find("TagSet");
  if (set == nullptr) return malformed_xml("TagSet is missing");
  Pairs tags;
  for (const XmlElement& tag : set->all("Tag")) tags.emplace_back(tag.text_of("Key"), tag.text_of("Value"));
  return check_tags(std::move(tags), tags_max);
}

Bytes tags_document(const Pairs& tags) {
  XmlWriter xml("Tagging");
  xml.open("TagSet");
  for (const auto& [key, value] : tags) xml.open("Tag").text("Key", key).text("Value", value).close();
  return xml.finish();
}

std::string tags_header(const Pairs& tags) {
  std::string header;
  for (const auto& [key, value] : tags)
    header += fmt::format("{}{}={}", header.empty() ? "" : "&", percent_encode(key), percent_encode(value));
  return header;
}

Checked<Names::Attributes> describe_object(const HttpHeaders& headers) {
  Names::Attributes attributes;
  TRY(const Pairs stored, headers_to_store(headers));
  if (!stored.empty()) attributes[object_attribute::headers] = encode_pairs(stored);
  const auto tagging = std::ranges::find(headers, "x-amz-tagging", &HttpHeaders::value_type::first);
  if (tagging == headers.end()) return attributes;
  TRY(const Pairs tags, parse_tags(tagging->second));
  if (!tags.empty()) attributes[object_attribute::tags] = encode_pairs(tags);
  return attributes;
}

Bytes Digests::encode() const {
  Bytes bytes;
  ByteWriter out(bytes);
  out.u8(digests_version);
  out.u8(kind ? static_cast<uint8_t>(*kind) : 0);
  out.u8(is_composite ? 1 : 0);
  out.sized(checksum);
  out.sized(upload);
  out.varint(part_count);
  for (const bool with_checksums : {true, false})
    if (const Bytes runs = encode_parts(parts, with_checksums); bytes.size() + runs.size() <= encoded_bytes_max)
      return bytes + runs;
  return bytes;
}

Digests Digests::decode(BytesView bytes) {
  ByteReader in(bytes);
  Digests digests;
  if (in.u8() != digests_version) return digests;
  if (const uint8_t kind = in.u8(); kind != 0 && kind <= all_checksums().size())
    digests.kind = static_cast<ChecksumKind>(kind);
  digests.is_composite = in.u8() != 0;
  digests.checksum = in.sized();
  digests.upload = in.sized();
  digests.part_count = static_cast<uint32_t>(std::min<uint64_t>(in.varint(), NamesObjects::parts_max));
  while (!in.at_end()) {
    const uint64_t count = std::min<uint64_t>(in.varint(), digests.part_count - digests.parts.size());
    const Part part{.bytes = in.varint(), .checksum = Bytes(in.sized())};
    digests.parts.insert(digests.parts.end(), count, part);
  }
  if (digests.parts.size() != digests.part_count) digests.parts.clear();
  return digests;
}

std::string Digests::checksum_text() const {
  return is_composite ? fmt::format("{}-{}", to_base64(checksum), part_count) : to_base64(checksum);
}

}  // namespace asterism::s3
