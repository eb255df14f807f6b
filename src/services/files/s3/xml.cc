#include "services/files/s3/xml.h"

#include <charconv>

#include "engine/base/utf8.h"
#include "engine/base/work.h"

namespace asterism::s3 {

namespace {

constexpr std::string_view xml_spaces = " \t\r\n";

/// `name`: what stands between '&' and ';'.
Done append_entity(std::string& out, std::string_view name) {
  constexpr std::pair<std::string_view, char> named[] = {
      {"lt", '<'}, {"gt", '>'}, {"amp", '&'}, {"quot", '"'}, {"apos", '\''}};
  for (const auto& [known, character] : named) {
    if (name != known) continue;
    out += character;
    return {};
  }
  if (!name.starts_with('#')) return malformed_xml("an entity is unknown");
  const bool is_hex = name.starts_with("#x");
  name.remove_prefix(is_hex ? 2 : 1);
  uint32_t code = 0;
  const auto [end, error] = std::from_chars(name.data(), name.data() + name.size(), code, is_hex ? 16 : 10);
  if (error != std::errc() || end != name.data() + name.size() || code > 0x10ffff)
    return malformed_xml("a character reference is invalid");
  append_code_point(out, code);
  return {};
}

class XmlParser {
 public:
  explicit XmlParser(BytesView document) : rest_(document) {}

  /// Up to the end tag of `element`, or of the document at depth 0.
  Done read_content(XmlElement& element, std::string_view tag, size_t depth) {
    while (!rest_.empty()) {
      spend_work(2);
      if (take("</")) {
        TRY(const std::string_view name, take_until(">"));
        if (depth == 0 || name.substr(0, name.find_first_of(xml_spaces)) != tag)
          return malformed_xml("an end tag does not match");
        return {};
      }
      TRY_STATUS(read_item(element, depth));
    }
    return depth == 0 ? Done() : malformed_xml("it ends too early");
  }

 private:
  bool take(std::string_view word) {
    if (!rest_.starts_with(word)) return false;
    rest_.remove_prefix(word.size());
    return true;
  }

  Checked<std::string_view> take_until(std::string_view end) {
    const size_t at = rest_.find(end);
    if (at == BytesView::npos) return malformed_xml("it ends too early");
    const std::string_view taken = rest_.substr(0, at);
    rest_.remove_prefix(at + end.size());
    return taken;
  }

  Done read_item(XmlElement& element, size_t depth) {
    if (take("<?")) {
      TRY_STATUS(take_until("?>"));
    } else if (take("<!--")) {
      TRY_STATUS(take_until("-->"));
    } else if (take("<![CDATA[")) {
      TRY(const std::string_view data, take_until("]]>"));
      element.text += data;
    } else if (take("<!")) {
      return malformed_xml("a DOCTYPE is not allowed");
    } else if (take("<")) {
      return read_element(element.children.emplace_back(), depth + 1);
    } else if (take("&")) {
      TRY(const std::string_view name, take_until(";"));
      return append_entity(element.text, name);
    } else {
      const size_t size = std::min(rest_.find_first_of("<&"), rest_.size());
      element.text += rest_.substr(0, size);
      rest_.remove_prefix(size);
    }
    return {};
  }

  Done read_element(XmlElement& element, size_t depth) {
    if (depth > XmlElement::depth_max || ++elements_ > XmlElement::elements_max)
      return malformed_xml("it has too many elements");
    TRY(const std::string_view inside, take_until(">"));
    const std::string_view tag = inside.substr(0, inside.find_first_of(" \t\r\n/"));
    if (tag.empty()) return malformed_xml("a tag has no name");
    element.name = tag.substr(tag.find(':') + 1);
    return inside.ends_with('/') ? Done() : read_content(element, tag, depth);
  }

  BytesView rest_;
  size_t elements_ = 0;
};

}  // namespace

Checked<XmlElement> XmlElement::parse(BytesView document, std::string_view root) {
  XmlElement top;
  TRY_STATUS(XmlParser(document).read_content(top, "", 0));
  if (top.children.size() != 1 || top.children.front().name != root)
    return malformed_xml(fmt::format("its root must be {}", root));
  return std::move(top.children.front());
}

const XmlElement* XmlElement::find(std::string_view child) const {
  const auto found = std::ranges::find(children, child, &XmlElement::name);
  return found == children.end() ? nullptr : &*found;
}

std::string_view XmlElement::text_of(std::string_view child) const {
  const XmlElement* found = find(child);
  return found != nullptr ? std::string_view(found->text) : "";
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
