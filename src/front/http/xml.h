// Reads the XML of S3's requests and responses: elements and text. Pure.
//
// Expat would reject references to control characters, which S3's keys and stored documents may have. pugixml builds a
// whole tree before any bound can be checked.
#pragma once

#include <ranges>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism {

struct XmlElement {
  static constexpr size_t depth_max = 8, elements_max = 100'000;

  std::string name{};  // without its prefix
  std::string text{};
  std::vector<XmlElement> children{};

  /// Attributes, comments and processing instructions are skipped; a DOCTYPE is an error. Counts its work.
  /// Errors: corrupt.
  static Result<XmlElement> parse(BytesView document, std::string_view root);

  /// The first child of that name, or null.
  const XmlElement* find(std::string_view child) const;
  /// Empty if there is no such child.
  std::string_view text_of(std::string_view child) const;
  /// `child` must outlive the range.
  auto all(std::string_view child) const {
    return children | std::views::filter([child](const XmlElement& each) { return each.name == child; });
  }
};

}  // namespace asterism
