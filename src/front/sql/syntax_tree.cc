#include "front/sql/syntax_tree.h"

#include <pg_query.h>

#include <boost/json/monotonic_resource.hpp>
#include <boost/json/parse.hpp>
#include <charconv>

#include "engine/base/utf8.h"
#include "front/sql/tokens.h"

namespace asterism::postgres_sql {

namespace {

/// Bounds the recursion over a tree. An operator takes two levels, a call three.
constexpr size_t json_depth_max = 1000;

struct ParsedText {
  std::string text;
  boost::json::value tree = boost::json::value(boost::json::make_shared_resource<boost::json::monotonic_resource>());
};

SyntaxError syntax_error_of(const PgQueryError& error) {
  // The message quotes a token, which may be as long as the text.
  constexpr size_t message_bytes_max = 1000;
  SyntaxError result{"42601", to_utf8(std::string_view(error.message).substr(0, message_bytes_max)), error.cursorpos};
  if (result.message.starts_with("memory exhausted")) result.state = "54001";
  if (result.message.starts_with("invalid byte sequence")) result.state = "22021";
  return result;
}

std::optional<SyntaxError> read_tree(const PgQueryParseResult& result, boost::json::value& tree) {
  if (result.error != nullptr) return syntax_error_of(*result.error);
  boost::json::parse_options options;
  options.max_depth = json_depth_max;
  boost::json::error_code error;
  tree = boost::json::parse(result.parse_tree, error, tree.storage(), options);
  if (error == boost::json::error::too_deep) return SyntaxError{"54001", "statement is nested too deeply"};
  if (error) return SyntaxError{"42601", "the statement's syntax tree cannot be read: " + error.message()};
  return std::nullopt;
}

/// libpg_query 15 takes a comment for a token where it looks ahead, as in NOT /* */ IN. Each byte keeps its offset.
std::string with_comments_blanked(std::string_view text) {
  std::string blanked(text);
  Tokens tokens(text);
  for (size_t at = 0; !tokens.next().empty(); at = tokens.end())
    for (; at < tokens.begin(); ++at) blanked[at] = text[at] == '\n' || text[at] == '\r' ? '\n' : ' ';
  return blanked;
}

/// Positions of errors count characters, and a comment's character may have become several blanks.
int position_in_text(std::string_view text, std::string_view blanked, int position) {
  int surplus = 0;
  for (size_t at = 0, left = static_cast<size_t>(position); at < text.size() && left > 0; ++at) {
    left -= is_continuation(blanked[at]) ? 0 : 1;
    surplus += is_continuation(text[at]) && blanked[at] == ' ' ? 1 : 0;
  }
  return position - surplus;
}

}  // namespace

Node::Node(const boost::json::value* value, std::string_view source) : value_(value), source_(source) {
  const boost::json::object* object = value != nullptr ? value->if_object() : nullptr;
  if (object == nullptr || object->size() != 1) return;
  // A node of any kind is wrapped as {"Kind": {fields}}. Names of fields begin in lower case.
  const auto& only = *object->begin();
  const std::string_view key(only.key().data(), only.key().size());
  if (key.empty() || to_lower(key[0]) == key[0]) return;
  kind_ = key;
  value_ = &only.value();
}

Node Node::operator[](std::string_view field) const {
  const boost::json::object* object = value_ != nullptr ? value_->if_object() : nullptr;
  return {object != nullptr ? object->if_contains(field) : nullptr, source_};
}

std::vector<Node> Node::items() const {
  if (kind_ == "List") return (*this)["items"].items();
  std::vector<Node> nodes;
  if (const boost::json::array* array = value_ != nullptr ? value_->if_array() : nullptr)
    for (const boost::json::value& item : *array) nodes.emplace_back(&item, source_);
  return nodes;
}

std::string_view Node::text() const {
  if (kind_ == "String") return (*this)["sval"].text();
  if (kind_ == "Float") return (*this)["fval"].text();
  const boost::json::string* string = value_ != nullptr ? value_->if_string() : nullptr;
  return string != nullptr ? std::string_view(string->data(), string->size()) : std::string_view();
}

int64_t Node::integer() const { return value_ != nullptr && value_->is_int64() ? value_->get_int64() : 0; }

int64_t Node::integer_constant() const {
  const bool is_option = kind_ == "DefElem";
  if (const Node printed = (*this)[is_option ? "arg" : "ival"]["ival"]) return printed.integer();
  // libpg_query 15-4.0.0 prints only positive integers, so the others are read from the text.
  const uint32_t at = position();
  if (at == 0 || at > source_.size() || (!is_option && source_[at - 1] != '-')) return 0;
  Tokens tokens(source_, at - 1);
  std::string_view token = tokens.next();
  while (!token.empty() && !is_digit(token[0])) token = tokens.next();
  int64_t magnitude = 0;
  std::from_chars(token.data(), token.data() + token.size(), magnitude);
  return -magnitude;
}

std::string_view Node::last_name() const {
  const std::vector<Node> names = items();
  return names.empty() ? std::string_view() : names.back().text();
}

uint32_t Node::position() const {
  const Node location = (*this)["location"];
  return location ? static_cast<uint32_t>(location.integer() + 1) : 0;
}

std::string_view Node::other_field(std::initializer_list<std::string_view> known) const {
  const boost::json::object* object = value_ != nullptr ? value_->if_object() : nullptr;
  if (object == nullptr) return {};
  for (const auto& field : *object) {
    const std::string_view name(field.key().data(), field.key().size());
    if (name != "location" && std::ranges::find(known, name) == known.end()) return name;
  }
  return {};
}

void Node::for_each_child(const std::function<void(std::string_view, Node)>& visit) const {
  if (value_ == nullptr) return;
  if (const boost::json::array* array = value_->if_array())
    for (const boost::json::value& item : *array) visit({}, Node(&item, source_));
  if (const boost::json::object* object = value_->if_object())
    for (const auto& member : *object)
      if (member.value().is_structured())
        visit({member.key().data(), member.key().size()}, Node(&member.value(), source_));
}

void Node::for_each_node(const std::function<void(Node)>& visit) const {
  visit(*this);
  for_each_child([&](std::string_view, Node child) { child.for_each_node(visit); });
}

size_t ParsedStatement::place_of(Node node) const {
  return std::min(text.size(), static_cast<size_t>(node["location"].integer()) - offset);
}

std::expected<std::vector<ParsedStatement>, SyntaxError> parse_text(std::string text) {
  if (text.contains('\0') || !is_utf8(text))
    return std::unexpected(SyntaxError{"22021", "invalid byte sequence for encoding \"UTF8\""});
  if (const auto bounded = check_tree_size(text); !bounded) return std::unexpected(bounded.error());
  const auto parsed = std::make_shared<ParsedText>();
  parsed->text = std::move(text);
  const bool may_have_comments = parsed->text.contains("--") || parsed->text.contains("/*");
  const std::string blanked = may_have_comments ? with_comments_blanked(parsed->text) : "";
  const PgQueryParseResult result = pg_query_parse((may_have_comments ? blanked : parsed->text).c_str());
  std::optional<SyntaxError> error = read_tree(result, parsed->tree);
  pg_query_free_parse_result(result);
  if (error && may_have_comments) error->character = position_in_text(parsed->text, blanked, error->character);
  if (error) return std::unexpected(*error);

  std::vector<ParsedStatement> statements;
  for (const Node& raw : Node(&parsed->tree, parsed->text)["stmts"].items()) {
    const auto offset = static_cast<size_t>(raw["stmt_location"].integer());
    const size_t size = raw["stmt_len"] ? static_cast<size_t>(raw["stmt_len"].integer()) : std::string::npos;
    statements.push_back({.root = raw["stmt"],
                          .text = std::string_view(parsed->text).substr(offset, size),
                          .offset = offset,
                          .storage = parsed});
  }
  if (statements.empty()) statements.emplace_back();
  return statements;
}

}  // namespace asterism::postgres_sql
