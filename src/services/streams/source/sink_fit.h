// How the columns and the key of a view fit the table that it writes. Pure.
#pragma once

#include "front/feeds/feeds.h"
#include "services/streams/catalog/schema.h"

namespace asterism::streams {

/// For FeedShape::Column::type. Another service's `time` has none, because stored tables and sinks take it as text.
inline std::optional<Type> type_of_outside_name(std::string_view name) {
  return name == "time" || name == "_time" ? std::nullopt : type_named(name);
}

struct SinkFit {
  /// As in proto::Sink.
  std::vector<proto::KeyForm> key_forms{};
  std::vector<uint32_t> text_columns{};
  /// Why the table would get wrong rows. A new view is refused with it.
  std::optional<SqlError> obstacle{};
  /// Why it may get wrong rows, depending on the values. Empty if it cannot.
  std::string doubt{};

  void apply_to(proto::Sink& sink) const;
  /// For a view that exists with this sink. Empty if the table gets the right rows.
  std::string warning_for(const proto::Sink& sink) const;
};

/// Columns that the table lacks are ignored.
SinkFit fit_database_sink(const Relation& view, const proto::Sink& sink, const FeedShape& table);
/// For a column of this type in a CQL table's key.
proto::KeyForm cql_key_form(Type ours, std::string_view cql_type, bool is_clustering);
/// Empties the forms of a key if none of them makes different values equal.
void drop_exact_forms(std::vector<proto::KeyForm>& forms);

/// Appends the same bytes for those values of the type that the target holds equal. No value's bytes begin another's.
void append_target_key(const proto::KeyForm& form, Type type, const Value& value, Bytes& key);

}  // namespace asterism::streams
