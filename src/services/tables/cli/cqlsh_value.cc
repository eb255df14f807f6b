#include "services/tables/cli/cqlsh_value.h"

#include "engine/base/utf8.h"
#include "services/tables/language/literal.h"

namespace asterism {
namespace {

using cql::Term;
using tables::DataType;
using tables::TypeKind;

/// Follows the type, so it nests no deeper than that.
class CqlshValueReader {
 public:
  explicit CqlshValueReader(std::string_view text) : rest_(text) {}

  Result<Term> read_whole(const DataType& type) {
    TRY(Term term, read(type));
    if (!rest_.empty()) return unexpected_text();
    return term;
  }

 private:
  Result<Term> read(const DataType& type) {
    if (rest_.find_first_of(",]})") == 0) return Term();
    if (!type.arguments().empty()) return read_items(type);
    TRY(const std::string text, rest_.starts_with('\'') ? read_quoted() : read_bare());
    TRY(Bytes value, tables::from_text(type, text));
    return Term::value(std::move(value));
  }

  Result<Term> read_items(const DataType& type) {
    Term term;
    term.kind = literal_kind(type);
    const std::string_view brackets = term.kind == Term::Kind::list    ? "[]"
                                      : term.kind == Term::Kind::tuple ? "()"
                                                                       : "{}";
    if (!accept(brackets.substr(0, 1))) return unexpected_text();
    const auto types = type.arguments();
    while (!accept(brackets.substr(1))) {
      const bool is_map_value = type.kind() == TypeKind::map && term.items.size() % 2 == 1;
      if (!term.items.empty() && !accept(is_map_value ? ": " : ", ")) return unexpected_text();
      size_t position = term.items.size() % types.size();
      if (type.is_user_type()) {
        TRY(position, read_field_name(type, position));
        term.names.push_back(type.names().fields[position]);
      }
      TRY(Term item, read(types[position]));
      term.items.push_back(std::move(item));
    }
    if (type.kind() == TypeKind::map && term.items.size() % 2 == 1) return unexpected_text();
    return term;
  }

  /// Returns the field's position in the type.
  Result<size_t> read_field_name(const DataType& type, size_t next) {
    if (accept(fmt::format("field_{}_: ", next))) return next;
    const std::string name = read_bare();
    const auto position = type.find_field(name);
    if (!position || !accept(": "))
      return fail(ErrorCode::invalid_argument, "type {} has no field '{}'", type.names().name, name);
    return *position;
  }

  Result<std::string> read_quoted() {
    std::string text;
    while (accept("'")) {
      const size_t end = rest_.find('\'');
      if (end == std::string_view::npos) return unexpected_text();
      text += rest_.substr(0, end + 1);
      rest_.remove_prefix(end + 1);
    }
    text.pop_back();  // the closing quote; the others were doubled
    return text;
  }

  std::string read_bare() {
    std::string_view text = rest_.substr(0, rest_.find_first_of(",]})"));
    text = text.substr(0, text.find(": "));
    rest_.remove_prefix(text.size());
    return std::string(text);
  }

  static Term::Kind literal_kind(const DataType& type) {
    if (type.is_user_type()) return Term::Kind::udt;
    if (type.kind() == TypeKind::tuple) return Term::Kind::tuple;
    if (type.kind() == TypeKind::map) return Term::Kind::map;
    return type.kind() == TypeKind::set ? Term::Kind::set : Term::Kind::list;
  }

  bool accept(std::string_view text) {
    if (!rest_.starts_with(text)) return false;
    rest_.remove_prefix(text.size());
    return true;
  }

  std::unexpected<Error> unexpected_text() const {
    constexpr size_t shown_bytes = 20;
    return fail(ErrorCode::invalid_argument, "the value is malformed at '{}'", cut_utf8(rest_, shown_bytes));
  }

  std::string_view rest_;
};

}  // namespace

Result<Bytes> read_cqlsh_value(const DataType& type, std::string_view text) {
  TRY(const Term term, CqlshValueReader(text).read_whole(type));
  return tables::to_bytes(type, term, "value");
}

}  // namespace asterism
