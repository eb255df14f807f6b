// overlay, the digests of SHA-2, and the pattern of SIMILAR TO.
#include "engine/base/digest.h"
#include "services/streams/functions/characters.h"
#include "services/streams/functions/registry.h"
#include "services/streams/types/scan.h"

namespace asterism::streams {

namespace {

SqlResult<Value> text_overlay(const Function&, Arguments in) {
  if (in.integer(2) < 1) return sql_error(sqlstate::substring_error, "negative substring length not allowed");
  const std::string_view text = in.text(0);
  const int64_t kept = in.integer(2) - 1;
  const int64_t replaced = in.size() > 3 ? in.integer(3) : static_cast<int64_t>(count_characters(in.text(1)));
  const size_t rest = first_characters(text, std::max<int64_t>(kept + replaced, 0)).size();
  return checked_text(fmt::format("{}{}{}", first_characters(text, kept), in.text(1), text.substr(rest)));
}

SqlResult<Value> bit_length(const Function&, Arguments in) { return 8 * int64_t{std::ssize(in.text(0))}; }

template <Digest kind>
SqlResult<Value> digest_bytes(const Function&, Arguments in) {
  return digest_of(kind, in.text(0));
}

/// The regular expression for a pattern of SIMILAR TO.
SqlResult<Value> similar_to_escape(const Function&, Arguments in) {
  const std::string_view escape = in.size() > 1 ? in.text(1) : "\\";
  if (count_characters(escape) > 1) return sql_error(sqlstate::invalid_escape_sequence, "invalid escape string");
  std::string result = "^(?:";
  bool is_in_class = false;
  for (std::string_view pattern = in.text(0); !pattern.empty();) {
    const std::string_view next = take_character(pattern);
    if (next == escape) {
      if (!pattern.empty()) result.append("\\").append(take_character(pattern));
    } else if (is_in_class || next == "[") {
      result += next == "\\" ? "\\\\" : next;
      // The bracket of a class such as [:digit:] does not end the list.
      is_in_class = next != "]" || result.ends_with(":]");
    } else if (next == "%" || next == "_") {
      result += next == "%" ? ".*" : ".";
    } else {
      if (std::string_view("\\.^$").contains(next)) result += '\\';
      result += next == "(" ? "(?:" : next;
    }
  }
  return checked_text(result + ")$");
}

}  // namespace

void add_further_strings(Registry& registry) {
  using enum Type;
  registry.add("overlay", {text, text, int4}, text, text_overlay);
  registry.add("overlay", {text, text, int4, int4}, text, text_overlay);
  for (const Type type : {text, bytea}) registry.add_total("bit_length", {type}, int4, bit_length);
  registry.add_total("sha224", {bytea}, bytea, digest_bytes<Digest::sha224>);
  registry.add_total("sha256", {bytea}, bytea, digest_bytes<Digest::sha256>);
  registry.add_total("sha384", {bytea}, bytea, digest_bytes<Digest::sha384>);
  registry.add_total("sha512", {bytea}, bytea, digest_bytes<Digest::sha512>);
  registry.add("similar_to_escape", {text}, text, similar_to_escape);
  registry.add("similar_to_escape", {text, text}, text, similar_to_escape);
}

}  // namespace asterism::streams
