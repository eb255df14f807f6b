// The arrays that ANY and ALL accept. There is no array type: an array is a list of expressions.
#include "services/streams/sql/binder.h"
#include "services/streams/sql/tokens.h"

namespace asterism::streams::sql {

namespace {

using Elements = std::optional<Expressions>;

/// Reads the text form of an array of one dimension: {1,NULL,"a b"}.
class ArrayText {
 public:
  explicit ArrayText(std::string_view text) : rest_(text) {}

  /// None if the text is malformed.
  std::optional<Row> read() {
    Row elements;
    if (!take('{')) return std::nullopt;
    if (!take('}')) {
      do {
        std::optional<Value> element = take('"') ? quoted() : bare();
        if (!element) return std::nullopt;
        elements.push_back(std::move(*element));
      } while (elements.size() <= tokens_max && take(','));
      if (!take('}')) return std::nullopt;
    }
    skip_spaces();
    if (!rest_.empty()) return std::nullopt;
    return elements;
  }

 private:
  static constexpr std::string_view spaces = " \t\n\r\f\v";

  void skip_spaces() { rest_.remove_prefix(std::min(rest_.find_first_not_of(spaces), rest_.size())); }

  bool take(char wanted) {
    skip_spaces();
    if (!rest_.starts_with(wanted)) return false;
    rest_.remove_prefix(1);
    return true;
  }

  /// Moves one character to `text`, and returns whether it was escaped.
  bool take_character(std::string& text) {
    const bool is_escaped = rest_[0] == '\\' && rest_.size() > 1;
    text += rest_[is_escaped ? 1 : 0];
    rest_.remove_prefix(is_escaped ? 2 : 1);
    return is_escaped;
  }

  std::optional<Value> quoted() {
    std::string text;
    while (!rest_.empty() && rest_[0] != '"') take_character(text);
    if (!take('"')) return std::nullopt;
    return text;
  }

  std::optional<Value> bare() {
    std::string text;
    size_t size = 0;  // without the spaces at its end
    bool has_escapes = false;
    while (!rest_.empty() && !std::string_view(",{}\"").contains(rest_[0])) {
      const bool is_escaped = take_character(text);
      has_escapes = has_escapes || is_escaped;
      if (is_escaped || !spaces.contains(text.back())) size = text.size();
    }
    if (size == 0) return std::nullopt;
    text.resize(size);
    if (!has_escapes && is_keyword(text, "null")) return Value();
    return text;
  }

  std::string_view rest_;
};

SqlResult<Elements> elements_of(Context& context, Row values, Type type, Origin origin) {
  context.budget.spend(memory_of(values) + values.size() * sizeof(Expression));
  TRY_STATUS(context.budget.check());
  Expressions elements;
  for (Value& value : values)
    elements.push_back(type == Type::unknown ? untyped(std::move(value), origin) : constant(type, std::move(value)));
  return elements;
}

SqlResult<Elements> literal_elements(Context& context, const Value& literal, uint32_t position) {
  const auto* text = std::get_if<std::string>(&literal);
  if (text == nullptr) return std::nullopt;
  std::optional<Row> values = ArrayText(*text).read();
  if (!values) return sql_error(sqlstate::invalid_text_representation, "malformed array literal: \"{:.200}\"", *text);
  return elements_of(context, std::move(*values), Type::unknown, {.position = position});
}

std::unexpected<SqlError> not_an_array() {
  return sql_error(sqlstate::wrong_object_type, "op ANY/ALL (array) requires array on right side");
}

SqlResult<Elements> parameter_elements(Context& context, const Node& reference) {
  TRY(const size_t index, parameter_index(context, reference));
  Parameters& parameters = context.parameters;
  const Type type = parameters.types[index];
  const Origin origin{.parameter = static_cast<uint32_t>(index + 1)};
  if (!parameters.is_array[index] && type != Type::unknown) return not_an_array();
  if (!parameters.values) {
    parameters.is_array[index] = true;
    return elements_of(context, {Value()}, type, origin);  // its use decides the type
  }
  const Value& value = (*parameters.values)[index];
  if (!parameters.is_array[index]) return literal_elements(context, value, 0);
  const auto* bytes = std::get_if<std::string>(&value);
  if (bytes == nullptr) return std::nullopt;
  ByteReader reader(*bytes);
  TRY(Row values, read_row(reader));
  return elements_of(context, std::move(values), type, origin);
}

}  // namespace

SqlResult<Elements> bind_array(Block& block, const Node& node) {
  if (node.kind() == "A_ArrayExpr") return bind_list(block, node["elements"]);
  if (node.kind() == "ParamRef") return parameter_elements(block.context, node);
  if (node.kind() == "TypeCast" && node["typeName"]["arrayBounds"]) {
    TRY(const LimitedType type, element_type_of(node["typeName"]));
    TRY(Elements elements, bind_array(block, node["arg"]));
    if (!elements) return elements;
    for (Expression& element : *elements) {
      TRY(element, cast_to(block.context, std::move(element), type));
      if (depth_of(element) > expression_depth_max) return unsupported(node, "so many casts of an array");
    }
    return elements;
  }
  TRY(const Expression literal, bind_expression(block, node));
  if (literal.type != Type::unknown) return not_an_array();
  return located(node, literal_elements(block.context, literal.value, node.position()));
}

}  // namespace asterism::streams::sql
