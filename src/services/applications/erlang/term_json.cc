#include "services/applications/erlang/term_json.h"

#include <boost/json/serialize.hpp>
#include <charconv>
#include <set>

#include "engine/base/json_parser.h"
#include "engine/base/utf8.h"
#include "engine/base/work.h"
#include "services/applications/erlang/big_integer.h"
#include "services/applications/erlang/external.h"

namespace asterism::applications {

namespace {

/// The shortest text that reads back as this float.
std::string float_text(double value) {
  std::string text = fmt::to_string(value);
  if (text.find_first_of(".e") == std::string::npos) text += ".0";
  return text;
}

class JsonWriter {
 public:
  FloatNotation notation = FloatNotation::plain;
  size_t bytes_max = SIZE_MAX;
  std::string json;
  std::string loss;  // the first thing that JSON cannot hold; empty if there was none

  /// Writing then stops, and `json` is incomplete.
  bool is_too_large() const { return json.size() > bytes_max; }

  void write(const Term& term) {
    using enum Term::Kind;
    spend_work(1);
    if (term.is(integer)) {
      json += fmt::to_string(term.number());
    } else if (term.is(real)) {
      const double value = term.real_number();
      json += notation == FloatNotation::plain ? float_text(value) : boost::json::serialize(boost::json::value(value));
    } else if (term.is_atom("true") || term.is_atom("false")) {
      json += term.text();
    } else if (term.is_atom("nil")) {
      json += "null";
    } else if (term.is(map)) {
      write_object(term);
    } else if (term.is(list) || term.is(tuple) || term.is(improper_list)) {
      write_array(term);
    } else if (const auto digits = big_integer_text(term)) {
      json += *digits;
    } else {
      write_string(text_of(term));
    }
  }

 private:
  void lose(std::string what) {
    if (loss.empty()) loss = std::move(what);
  }

  std::string text_of(const Term& term) {
    using enum Term::Kind;
    if (term.is(atom) || term.is(binary)) {
      if (is_utf8(term.text())) return std::string(term.text());
      lose("a string that is not UTF-8: encode it with crypto.to_base64");
      return to_utf8(term.text());
    }
    if (term.is(real)) return float_text(term.real_number());
    if (term.is(opaque) && !big_integer_text(term))
      lose(fmt::format("a fun, a port, a bit string or an integer of more than {} digits", big_integer_digits_max));
    if (term.is(list) || term.is(tuple) || term.is(improper_list) || term.is(map)) lose("a key that is a table");
    return to_string(term);
  }

  void write_string(std::string_view text) {
    constexpr std::string_view special = "\"\\\b\f\n\r\t", letters = "\"\\bfnrt", digits = "0123456789abcdef";
    json += '"';
    for (const char c : text) {
      if (is_too_large()) return;
      if (static_cast<uint8_t>(c) >= ' ' && c != '"' && c != '\\')
        json += c;
      else if (const size_t place = special.find(c); place != special.npos)
        json += {'\\', letters[place]};
      else
        json += {'\\', 'u', '0', '0', digits[c >> 4], digits[c & 0xf]};
    }
    json += '"';
  }

  void write_array(const Term& term) {
    if (term.is(Term::Kind::improper_list)) lose("an improper list");
    json += '[';
    for (size_t i = 0; i < term.items().size() && !is_too_large(); ++i) {
      if (i > 0) json += ',';
      write(term[i]);
    }
    json += ']';
  }

  void write_object(const Term& map) {
    const size_t size = map.items().size();
    // Keys are sorted by kind, and those of one kind have different texts.
    const bool may_collide = size > 0 && map[0].kind() != map[size - 2].kind();
    std::set<std::string> written;
    json += '{';
    for (size_t i = 0; i < size && !is_too_large(); i += 2) {
      const std::string key = text_of(map[i]);
      if (may_collide && !written.insert(key).second) lose(fmt::format("two keys that are both \"{:.64}\"", key));
      if (i > 0) json += ',';
      write_string(key);
      json += ':';
      write(map[i + 1]);
    }
    json += '}';
  }
};

/// `text` is a number of JSON that is no integer of 64 bits.
Result<Term> json_number(std::string_view text) {
  if (text.find_first_of(".eE") == text.npos) {
    if (text.size() - text.starts_with('-') <= big_integer_digits_max) return big_integer_from(text);
    return fail(ErrorCode::invalid_argument, "an integer of the JSON has more than {} digits", big_integer_digits_max);
  }
  double value = 0;
  if (std::from_chars(text.data(), text.data() + text.size(), value).ec == std::errc()) return Term::real(value);
  return fail(ErrorCode::invalid_argument, "the number {:.64} of the JSON is too large or too small", text);
}

Result<Term> json_term(const boost::json::value& value, size_t& weight);

/// Adds the weight of a term without its items, which were added before.
Result<Term> weighed(Term term, size_t& weight) {
  weight += term.items().empty() ? term.weight() : Term::own_weight + Term::content_weight;
  if (weight <= message_limits.weight) return term;
  return fail(ErrorCode::too_large, "the JSON takes more than {} MiB in memory", message_limits.weight >> 20);
}

Result<Term> unweighed_json_term(const boost::json::value& value, size_t& weight) {
  if (value.is_bool()) return Term::boolean(value.get_bool());
  if (value.is_int64()) return Term::integer(value.get_int64());
  if (value.is_uint64()) return big_integer_from(fmt::to_string(value.get_uint64()));
  if (value.is_string()) {
    const std::string_view text = value.get_string();
    return text.starts_with(JsonParser::number_mark) ? json_number(text.substr(1)) : Term::binary(Bytes(text));
  }
  if (value.is_array()) {
    std::vector<Term> items;
    items.reserve(value.get_array().size());
    for (const boost::json::value& element : value.get_array()) {
      TRY(items.emplace_back(), json_term(element, weight));
    }
    return Term::list(std::move(items));
  }
  if (!value.is_object()) return Term::nil();
  std::vector<std::pair<Term, Term>> entries;
  for (const auto& member : value.get_object()) {
    TRY(Term key, weighed(Term::binary(Bytes(member.key())), weight));
    TRY(Term term, json_term(member.value(), weight));
    entries.emplace_back(std::move(key), std::move(term));
  }
  return Term::map(std::move(entries));
}

/// `weight` is that of all terms that were created so far.
Result<Term> json_term(const boost::json::value& value, size_t& weight) {
  spend_work(1);
  TRY(Term term, unweighed_json_term(value, weight));
  return weighed(std::move(term), weight);
}

}  // namespace

Result<std::string> term_to_exact_json(const Term& term, FloatNotation notation, size_t bytes_max) {
  JsonWriter writer;
  writer.notation = notation;
  writer.bytes_max = bytes_max;
  writer.write(term);
  if (!writer.loss.empty()) return fail(ErrorCode::invalid_argument, "JSON cannot hold {}", writer.loss);
  if (writer.is_too_large()) return fail(ErrorCode::too_large, "the JSON has more than {} bytes", bytes_max);
  return std::move(writer.json);
}

std::string term_to_json(const Term& term) {
  JsonWriter writer;
  writer.write(term);
  return std::move(writer.json);
}

Result<Term> term_from_json(std::string_view text) {
  JsonParser parser;
  const boost::json::value* value = parser.parse(text);
  if (value == nullptr) return fail(ErrorCode::invalid_argument, "malformed JSON: {}", parser.error());
  size_t weight = 0;
  return json_term(*value, weight);
}

}  // namespace asterism::applications
