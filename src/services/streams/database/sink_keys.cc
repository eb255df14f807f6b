#include "services/streams/database/sink_keys.h"

#include "engine/runtime/timeout.h"
#include "services/streams/flow/outbox.h"
#include "services/streams/flow/row_list.h"
#include "services/streams/source/outside.h"
#include "services/streams/types/formats.h"

namespace asterism::streams {

namespace {

bool writes_hashes(const proto::Sink& sink) { return sink.outside().service() == proto::Outside::KEYS; }

Task<Result<std::unique_ptr<FeedSource>>> open_sink_keys(const ServiceContext& context, const proto::Definition& view) {
  proto::Outside outside = view.sink().outside();
  std::vector<std::string> columns;
  for (const uint32_t column : view.sink().key()) columns.push_back(view.columns(static_cast<int>(column)).name());
  if (writes_hashes(view.sink())) {
    std::string pattern;
    for (const char c : outside.name()) pattern.append(std::string_view("*?[\\").contains(c) ? "\\" : "").push_back(c);
    outside.set_name(pattern + '*');
    columns = {"_key"};
  }
  co_return co_await open_outside(context, outside, view.owner(), std::move(columns));
}

/// The name of a hash has the prefix, and the key's columns with colons between them.
std::vector<std::optional<std::string>> key_texts_of(const proto::Sink& sink, const FeedRow& row) {
  if (!writes_hashes(sink) || !row.values[0]) return row.values;
  std::vector<std::optional<std::string>> texts;
  std::string_view name = std::string_view(*row.values[0]).substr(sink.outside().name().size());
  for (; std::cmp_less(texts.size() + 1, sink.key_size()) && name.contains(':'); name.remove_prefix(name.find(':') + 1))
    texts.emplace_back(name.substr(0, name.find(':')));
  texts.emplace_back(name);
  return texts;
}

/// A row of the view that has only that key. None if the view's types cannot hold it.
std::optional<Row> row_with_key(const Entry& view, const FeedRow& found) {
  const proto::Sink& sink = view.definition.sink();
  const std::vector<std::optional<std::string>> texts = key_texts_of(sink, found);
  if (std::cmp_not_equal(texts.size(), sink.key_size())) return std::nullopt;
  Row row(view.relation->columns.size());
  for (size_t i = 0; const uint32_t column : sink.key()) {
    const std::optional<std::string>& text = texts[i++];
    const Type type = view.relation->columns[column].type;
    if (!text) return std::nullopt;
    SqlResult<Value> value = writes_hashes(sink) && type == Type::bytea ? Value(*text) : parse_text(type, *text);
    if (!value) return std::nullopt;
    row[column] = std::move(*value);
  }
  return row;
}

Task<Result<bool>> find_sink_row(const ServiceContext& context, const proto::Definition& view) {
  CO_TRY(const auto source, co_await open_sink_keys(context, view));
  for (std::optional<Bytes> from = Bytes(); from;) {
    CO_TRY(FeedPage page, co_await source->select({}, *from));
    if (std::ranges::any_of(page.pieces, [](const FeedPiece& piece) { return !piece.rows.empty(); })) co_return true;
    from = std::move(page.next);
  }
  co_return false;
}

}  // namespace

bool has_readable_sink(const proto::Definition& view) {
  const proto::Sink& sink = view.sink();
  return !sink.key().empty() && (writes_hashes(sink) || sink.outside().service() == proto::Outside::DATABASES);
}

Task<bool> sink_has_rows(const ServiceContext& context, const proto::Definition& view) {
  co_return (co_await with_timeout(1s, find_sink_row(context, view))).value_or(false);
}

Task<SqlResult<uint64_t>> reconcile_sink(const ServiceContext& context, FlowClient& client, const Entry& view) {
  const proto::Definition& definition = view.definition;
  if (!has_readable_sink(definition) || definition.only_appends() ||
      (needs_key_index(definition) && !definition.sink().has_key_index()))
    co_return sql_error(sqlstate::feature_not_supported,
                        "only a view that can remove rows, and writes keys or a table of a database, is reconciled");
  CO_TRY(const auto source, co_await open_sink_keys(context, definition));
  uint64_t foreign_keys = 0;
  for (std::optional<Bytes> from = Bytes(); from;) {
    CO_TRY(FeedPage page, co_await source->select({}, *from));
    from = std::move(page.next);
    proto::Write write;
    proto::Write::Reconciliation& reconciliation = *write.mutable_reconciliation();
    reconciliation.set_store(definition.store());
    reconciliation.set_resends(!from);
    for (const FeedPiece& piece : page.pieces) {
      for (const FeedRow& found : piece.rows) {
        const std::optional<Row> row = row_with_key(view, found);
        foreign_keys += !row;
        if (row) append_change(-1, *row, *reconciliation.mutable_keys());
      }
    }
    if (!from || !reconciliation.keys().empty())
      CO_TRY_STATUS(co_await client.write(definition.flow(), std::move(write)));
  }
  co_return foreign_keys;
}

}  // namespace asterism::streams
