#include "front/http/xml.h"

#include <algorithm>

#include "engine/base/ascii.h"
#include "engine/base/parse_as.h"
#include "engine/base/utf8.h"
#include "engine/base/work.h"

namespace asterism {

namespace {

/// `name`: what stands between '&' and ';'.
Status append_entity(std::string& out, std::string_view name) {
  constexpr std::pair<std::string_view, char> named[] = {
      {"lt", '<'}, {"gt", '>'}, {"amp", '&'}, {"quot", '"'}, {"apos", '\''}};
  for (const auto& [known, character] : named) {
    if (name != known) continue;
    out += character;
    return {};
  }
  if (!name.starts_with('#')) return fail(ErrorCode::corrupt, "an entity is unknown");
  const bool is_hex = name.starts_with("#x");
  name.remove_prefix(is_hex ? 2 : 1);
  const auto code = parse_as<uint32_t>(name, is_hex ? 16 : 10);
  if (!code || *code > 0x10ffff) return fail(ErrorCode::corrupt, "a character reference is invalid");
  append_code_point(out, *code);
  return {};
}

class XmlParser {
 public:
  explicit XmlParser(BytesView document) : rest_(document) {}

  /// Up to the end tag of `element`, or of the document at depth 0.
  Status read_content(XmlElement& element, std::string_view tag, size_t depth) {
    while (!rest_.empty()) {
      spend_work(2);
      if (take("</")) {
        TRY(const std::string_view name, take_until(">"));
        if (depth == 0 || name.substr(0, name.find_first_of(ascii_blanks)) != tag)
          return fail(ErrorCode::corrupt, "an end tag does not match");
        return {};
      }
      TRY_STATUS(read_item(element, depth));
    }
    return depth == 0 ? Status() : fail(ErrorCode::corrupt, "it ends too early");
  }

 private:
  bool take(std::string_view word) {
    if (!rest_.starts_with(word)) return false;
    rest_.remove_prefix(word.size());
    return true;
  }

  Result<std::string_view> take_until(std::string_view end) {
    const size_t at = rest_.find(end);
    if (at == BytesView::npos) return fail(ErrorCode::corrupt, "it ends too early");
    const std::string_view taken = rest_.substr(0, at);
    rest_.remove_prefix(at + end.size());
    return taken;
  }

  Status read_item(XmlElement& element, size_t depth) {
    if (take("<?")) {
      TRY_STATUS(take_until("?>"));
    } else if (take("<!--")) {
      TRY_STATUS(take_until("-->"));
    } else if (take("<![CDATA[")) {
      TRY(const std::string_view data, take_until("]]>"));
      element.text += data;
    } else if (take("<!")) {
      return fail(ErrorCode::corrupt, "a DOCTYPE is not allowed");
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

  Status read_element(XmlElement& element, size_t depth) {
    if (depth > XmlElement::depth_max || ++elements_ > XmlElement::elements_max)
      return fail(ErrorCode::corrupt, "it has too many elements");
    TRY(const std::string_view inside, take_until(">"));
    const std::string_view tag = inside.substr(0, inside.find_first_of(" \t\r\n/"));
    if (tag.empty()) return fail(ErrorCode::corrupt, "a tag has no name");
    element.name = tag.substr(tag.find(':') + 1);
    return inside.ends_with('/') ? Status() : read_content(element, tag, depth);
  }

  BytesView rest_;
  size_t elements_ = 0;
};

}  // namespace

Result<XmlElement> XmlElement::parse(BytesView document, std::string_view root) {
  XmlElement top;
  TRY_STATUS(XmlParser(document).read_content(top, "", 0));
  if (top.children.size() != 1 || top.children.front().name != root)
    return fail(ErrorCode::corrupt, "its root must be {}", root);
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

}  // namespace asterism
