#include "services/files/s3/xml.h"

#include "engine/base/utf8.h"

namespace asterism::s3 {

Checked<XmlElement> parse_document(BytesView document, std::string_view root) {
  Result<XmlElement> parsed = XmlElement::parse(document, root);
  if (!parsed) return malformed_xml(parsed.error().message);
  return std::move(*parsed);
}

XmlWriter::XmlWriter(std::string_view root, bool has_namespace) : open_{root} {
  const std::string_view space = has_namespace ? R"( xmlns="http://s3.amazonaws.com/doc/2006-03-01/")" : "";
  out_ = fmt::format("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<{}{}>", root, space);
}

XmlWriter& XmlWriter::open(std::string_view name) {
  out_.append("<").append(name).append(">");
  open_.push_back(name);
  return *this;
}

XmlWriter& XmlWriter::close() {
  out_.append("</").append(open_.back()).append(">");
  open_.pop_back();
  return *this;
}

std::string escape_xml(std::string_view text) {
  if (!is_utf8(text)) return escape_xml(to_utf8(text));
  std::string out;
  out.reserve(text.size());
  for (const char c : text) {
    if (c == '<')
      out += "&lt;";
    else if (c == '>')
      out += "&gt;";
    else if (c == '&')
      out += "&amp;";
    else if (c == '"')
      out += "&quot;";
    else if (static_cast<uint8_t>(c) < ' ')
      out += fmt::format("&#x{:x};", c);
    else
      out += c;
  }
  return out;
}

XmlWriter& XmlWriter::markup(std::string_view xml) {
  out_ += xml;
  return *this;
}

XmlWriter& XmlWriter::content(std::string_view value) { return markup(escape_xml(value)); }

XmlWriter& XmlWriter::text(std::string_view name, std::string_view value) { return open(name).content(value).close(); }

XmlWriter& XmlWriter::copy(const XmlElement& element) {
  if (element.children.empty()) return text(element.name, element.text);
  open(element.name);
  for (const XmlElement& child : element.children) copy(child);
  return close();
}

Bytes XmlWriter::finish() {
  while (!open_.empty()) close();
  return std::move(out_);
}

}  // namespace asterism::s3
