// The XML of S3's requests and responses: elements and text. Pure.
#pragma once

#include <vector>

#include "engine/base/bytes.h"
#include "front/http/xml.h"
#include "services/files/s3/fault.h"

namespace asterism::s3 {

/// XmlElement::parse with S3's error, MalformedXML.
Checked<XmlElement> parse_document(BytesView document, std::string_view root);

/// Bytes that are no UTF-8 are replaced.
std::string escape_xml(std::string_view text);

/// Names are literals.
class XmlWriter {
 public:
  explicit XmlWriter(std::string_view root, bool has_namespace = true);

  XmlWriter& open(std::string_view name);
  XmlWriter& close();
  XmlWriter& text(std::string_view name, std::string_view value);
  XmlWriter& number(std::string_view name, uint64_t value) { return text(name, std::to_string(value)); }
  XmlWriter& flag(std::string_view name, bool value) { return text(name, value ? "true" : "false"); }
  /// Text of the element that is open.
  XmlWriter& content(std::string_view value);
  /// What is XML already.
  XmlWriter& markup(std::string_view xml);
  /// `element` must outlive the writer.
  XmlWriter& copy(const XmlElement& element);
  /// Closes all that is open.
  Bytes finish();

 private:
  Bytes out_;
  std::vector<std::string_view> open_;
};

}  // namespace asterism::s3
