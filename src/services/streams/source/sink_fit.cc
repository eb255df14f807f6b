#include "services/streams/source/sink_fit.h"

#include "engine/base/contains.h"
#include "services/streams/dataflow/graph.h"
#include "services/streams/functions/characters.h"
#include "services/streams/types/array.h"
#include "services/streams/types/calendar.h"
#include "services/streams/types/formats.h"
#include "services/streams/types/jsonb.h"

namespace asterism::streams {

namespace {

constexpr int32_t modifier_header_bytes = 4;

proto::KeyForm key_form(proto::KeyForm::Equality equality, Type type, std::optional<TypeLimit> limit = {}) {
  proto::KeyForm form;
  form.set_equality(equality);
  form.mutable_target()->set_type(static_cast<uint32_t>(type));
  if (!limit) return form;
  form.mutable_target()->set_length(limit->length);
  form.mutable_target()->set_scale(limit->scale);
  return form;
}

/// Different values stay different, and print differently.
bool is_kept_apart(Type ours, Type theirs) {
  if (is_integer(ours)) return is_integer(theirs) || theirs == Type::numeric;
  return ours == theirs && !has_spellings(ours) && element_of(ours) != Type::jsonb;
}

/// The limit to which PostgreSQL rounds the column's values.
std::optional<TypeLimit> rounding_of(Type type, int32_t modifier) {
  constexpr int32_t scale_mask = 0x7FF, scale_sign = 0x400, precision_mask = 0xFFFF;
  if (modifier < 0) return std::nullopt;
  if (type == Type::numeric) {
    const int32_t size = modifier - modifier_header_bytes;
    return TypeLimit{.length = size >> 16, .scale = ((size & scale_mask) ^ scale_sign) - scale_sign};
  }
  const bool has_precision =
      (is_timestamp(type) || type == Type::interval) && (modifier & precision_mask) != precision_mask;
  return has_precision ? std::optional(TypeLimit{.length = modifier & precision_mask}) : std::nullopt;
}

/// None if the column's equality is unknown here.
std::optional<proto::KeyForm> database_key_form(Type ours, const FeedShape::Column& theirs) {
  if (theirs.type == "citext") return key_form(proto::KeyForm::LOWER_CASE, Type::text);
  const std::optional<Type> type = type_of_outside_name(theirs.type);
  if (type && element_of(*type) != Type::text) {
    const std::optional<TypeLimit> limit = rounding_of(element_of(*type), theirs.modifier);
    if (is_kept_apart(ours, *type) && (!limit || is_integer(ours))) return proto::KeyForm();
    return key_form(proto::KeyForm::VALUE, *type, limit);
  }
  if (!theirs.keeps_equality) return std::nullopt;
  if (theirs.type == "bpchar") return key_form(proto::KeyForm::TRIMMED, Type::text);
  if (theirs.type == "varchar" && theirs.modifier >= 0)
    return key_form(proto::KeyForm::TEXT, Type::text, TypeLimit{.length = theirs.modifier - modifier_header_bytes});
  const bool is_converted = type && ours != *type && (is_array(*type) || ours == Type::jsonb);
  return is_converted ? key_form(proto::KeyForm::TEXT, *type) : proto::KeyForm();
}

std::string_view origin_type(const Relation& view, uint32_t place) {
  const auto origin = view.origins.find(place);
  return origin != view.origins.end() ? std::string_view(origin->second.type) : "";
}

void fit_key(const Relation& view, const proto::Sink& sink, const FeedShape& table, SinkFit& fit) {
  for (const uint32_t place : sink.key()) {
    const Column& ours = view.columns[place];
    const FeedShape::Column* theirs = table.column(ours.name);
    if (theirs == nullptr) continue;
    const std::optional<proto::KeyForm> form = database_key_form(ours.type, *theirs);
    fit.key_forms.push_back(form.value_or(proto::KeyForm()));
    if (!form) {
      fit.obstacle.emplace(sqlstate::feature_not_supported,
                           fmt::format("the view cannot tell which values of the key {} its table holds equal, "
                                       "for their type {} or their collation",
                                       ours.name, theirs->type));
      fit.obstacle->hint = "Give the table a key of another type, such as text.";
    }
    const bool is_parsed_there = !type_of_outside_name(theirs->type) && !theirs->is_string;
    if (is_parsed_there && origin_type(view, place) != theirs->type)
      fit.doubt = fmt::format(
          "the key {} must be spelled as PostgreSQL prints the type {}, or rows may be deleted that "
          "the view still has",
          ours.name, theirs->type);
  }
  drop_exact_forms(fit.key_forms);
}

/// A row's own JSON cannot tell jsonb's null from SQL's, nor a text that is JSON from a string.
void fit_documents(const Relation& view, const FeedShape& table, SinkFit& fit) {
  for (uint32_t place = 0; place < view.columns.size(); ++place) {
    const Column& ours = view.columns[place];
    const FeedShape::Column* theirs = table.column(ours.name);
    const std::optional<Type> type = theirs != nullptr ? type_named(theirs->type) : std::nullopt;
    if (!type || element_of(*type) != Type::jsonb) continue;
    const std::string_view origin = origin_type(view, place);
    const bool is_text_of_json =
        element_of(ours.type) == Type::text && is_array(ours.type) == is_array(*type) && type_named(origin) == type;
    if (ours.type == *type || is_text_of_json) fit.text_columns.push_back(place);
    if (ours.type != *type || origin != theirs->type) continue;
    fit.obstacle.emplace(sqlstate::feature_not_supported,
                         fmt::format("column {} is json in its source, and is read as jsonb, which changes its text",
                                     view.origins.at(place).column));
    fit.obstacle->hint = "Declare the column as text, which copies it unchanged.";
  }
}

/// A char(n) pads its values again, and a bpchar without a length does not.
void fit_padding(const Relation& view, const FeedShape& table, SinkFit& fit) {
  for (const auto& [place, origin] : view.origins) {
    const FeedShape::Column* theirs = table.column(view.columns[place].name);
    if (origin.type != "bpchar" || theirs == nullptr || theirs->type != "bpchar" || theirs->modifier >= 0) continue;
    fit.obstacle.emplace(
        sqlstate::feature_not_supported,
        fmt::format("column {} is read without the blanks at its end, which a bpchar keeps", origin.column));
    fit.obstacle->hint = "Cast it to text to write it without them.";
  }
}

/// Whether PostgreSQL may round or cut a value without an error.
bool may_change(const Column& ours, std::string_view origin, const FeedShape::Column& theirs) {
  if (theirs.type == "name" || theirs.type == "char") return origin != theirs.type;
  const std::optional<Type> type = type_of_outside_name(theirs.type);
  if (!type) return false;
  if (origin == "json") return ours.type == Type::jsonb && *type == Type::text;
  if (*type == Type::float8) return ours.type == Type::int8 || ours.type == Type::numeric;
  if (*type == Type::float4) return ours.type != Type::float4 && ours.type != Type::int2;
  if (*type == Type::date) return is_timestamp(ours.type);
  const std::optional<TypeLimit> limit = rounding_of(*type, theirs.modifier);
  if (!limit || is_integer(ours.type)) return false;
  return !ours.limit ||
         (*type == Type::numeric ? ours.limit->scale > limit->scale : ours.limit->length > limit->length);
}

void fit_values(const Relation& view, const FeedShape& table, SinkFit& fit) {
  for (uint32_t place = 0; place < view.columns.size() && fit.doubt.empty(); ++place) {
    const Column& ours = view.columns[place];
    const FeedShape::Column* theirs = table.column(ours.name);
    if (theirs != nullptr && may_change(ours, origin_type(view, place), *theirs))
      fit.doubt = fmt::format("the values of {} may be rounded, cut or spelled anew in the table's column of type {}",
                              ours.name, theirs->type);
  }
}

/// A varchar(n) cuts only blanks, and only of longer values. That is no reason to warn of each earlier view.
std::vector<proto::KeyForm> without_cut_blanks(std::vector<proto::KeyForm> forms) {
  for (proto::KeyForm& form : forms)
    if (form.equality() == proto::KeyForm::TEXT && form.target().has_length()) form.Clear();
  drop_exact_forms(forms);
  return forms;
}

/// The value as the target's column holds it. None if the column does not take it.
std::optional<Value> in_target(const proto::Column& target, Type type, const Value& value) {
  const auto wanted = static_cast<Type>(target.type());
  std::string text;
  append_text(type, value, text);
  if (type == Type::jsonb && wanted != Type::jsonb && text.starts_with('"')) text = json_string_value(text);
  SqlResult<Value> read = parse_text(wanted, text);
  if (read && target.has_length())
    read = fit(wanted, {.length = target.length(), .scale = target.scale()}, false, std::move(*read));
  if (!read) return std::nullopt;
  return std::move(*read);
}

/// Equal documents may differ in the scales of their numbers.
Value jsonb_by_value(Type type, const Value& value) {
  const Function* order_key =
      function_with(is_array(type) ? "jsonb_order_key(_jsonb)_bytea" : "jsonb_order_key(jsonb)bytea");
  const Argument argument{.value = &value, .type = type};
  return order_key->body(*order_key, Arguments({&argument, 1})).value_or(value);
}

Value text_value_of(Type type, const Value& value) {
  std::string text;
  append_text(type, value, text);
  return text;
}

}  // namespace

void SinkFit::apply_to(proto::Sink& sink) const {
  sink.mutable_key_forms()->Add(key_forms.begin(), key_forms.end());
  sink.mutable_text_columns()->Add(text_columns.begin(), text_columns.end());
}

std::string SinkFit::warning_for(const proto::Sink& sink) const {
  if (obstacle) return obstacle->message;
  const auto bytes_of = [](const proto::KeyForm& form) { return form.SerializeAsString(); };
  const auto stored = without_cut_blanks({sink.key_forms().begin(), sink.key_forms().end()});
  if (!std::ranges::equal(without_cut_blanks(key_forms), stored, {}, bytes_of, bytes_of))
    return "its table holds other keys equal than the view does, and may lose rows; create the view again";
  if (!std::ranges::includes(sink.text_columns(), text_columns))
    return "it writes the JSON value null as SQL's null; create the view again";
  return {};
}

SinkFit fit_database_sink(const Relation& view, const proto::Sink& sink, const FeedShape& table) {
  SinkFit fit;
  // A view that only appends deletes no key, and the table itself finds the row that a new one replaces.
  if (!view.only_appends) fit_key(view, sink, table, fit);
  fit_documents(view, table, fit);
  fit_padding(view, table, fit);
  fit_values(view, table, fit);
  return fit;
}

proto::KeyForm cql_key_form(Type ours, std::string_view cql_type, bool is_clustering) {
  static constexpr std::string_view integers[] = {"tinyint", "smallint", "int", "bigint", "varint"};
  static constexpr std::pair<std::string_view, Type> printed[] = {
      {"uuid", Type::uuid},    {"timeuuid", Type::uuid}, {"date", Type::date},      {"boolean", Type::boolean},
      {"float", Type::float4}, {"double", Type::float8}, {"decimal", Type::numeric}};
  if (cql_type == "timestamp") return key_form(proto::KeyForm::MILLISECONDS, Type::timestamptz);
  // A partition is found by the bytes of its key, in which 1 and 1.0 differ.
  if (contains(integers, cql_type) || (cql_type == "decimal" && is_clustering))
    return is_integer(ours) ? proto::KeyForm() : key_form(proto::KeyForm::VALUE, Type::numeric);
  for (const auto& [name, type] : printed)
    if (name == cql_type && type != ours) return key_form(proto::KeyForm::TEXT, type);
  return {};
}

void drop_exact_forms(std::vector<proto::KeyForm>& forms) {
  if (std::ranges::none_of(forms, &proto::KeyForm::has_target)) forms.clear();
}

void append_target_key(const proto::KeyForm& form, Type type, const Value& value, Bytes& key) {
  if (is_null(value)) return append_key(value, key);
  const std::optional<Value> held = form.has_target() ? in_target(form.target(), type, value) : std::nullopt;
  key += held ? '\1' : '\0';
  if (!held) return append_key(text_value_of(type, value), key);
  const auto target = static_cast<Type>(form.target().type());
  switch (form.equality()) {
    case proto::KeyForm::VALUE:
      return append_key(element_of(target) == Type::jsonb ? jsonb_by_value(target, *held) : *held, key);
    case proto::KeyForm::LOWER_CASE:
      return append_key(lower_case(std::get<std::string>(*held)), key);
    case proto::KeyForm::TRIMMED: {
      const auto& text = std::get<std::string>(*held);
      return append_key(text.substr(0, text.find_last_not_of(' ') + 1), key);
    }
    case proto::KeyForm::MILLISECONDS:
      return append_key(floor_divide(std::get<int64_t>(*held), 1000), key);
    default:
      return append_key(text_value_of(target, *held), key);
  }
}

}  // namespace asterism::streams
