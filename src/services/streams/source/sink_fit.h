// How the columns and the key of a view fit the table that it writes. Pure.
#pragma once

#include "front/feeds/feeds.h"
#include "services/streams/catalog/schema.h"

namespace asterism::streams {

/// Returns the SQL type for a FeedShape::Column::type. None for `time`, which stored tables and sinks take as text.
inline std::optional<Type> type_of_outside_name(std::string_view name) {
  return name == "time" || name == "_time" ? std::nullopt : type_named(name);
}

struct SinkFit {
  /// As in proto::Sink.
  std::vector<proto::KeyForm> key_forms{};
  std::vector<uint32_t> text_columns{};
  /// Why the table would get wrong rows. A new view is refused with this error.
  std::optional<SqlError> obstacle{};
  /// Why the table may get wrong rows, depending on the values. Empty if that cannot happen.
  std::string doubt{};

  void apply_to(proto::Sink& sink) const;
  /// Returns the warning for an existing view with this sink. Empty if the table gets the right rows.
  std::string warning_for(const proto::Sink& sink) const;
};

/// Columns that the table lacks are ignored.
SinkFit fit_database_sink(const Relation& view, const proto::Sink& sink, const FeedShape& table);
/// Returns the key form for a view's column of type `ours` that goes into a CQL key column of `cql_type`.
proto::KeyForm cql_key_form(Type ours, std::string_view cql_type, bool is_clustering);
/// Clears `forms` if none of them makes different values equal.
void drop_exact_forms(std::vector<proto::KeyForm>& forms);

/// Appends the value's key bytes, equal for values that the target treats as equal. No key is a prefix of another.
void append_target_key(const proto::KeyForm& form, Type type, const Value& value, Bytes& key);

}  // namespace asterism::streams
