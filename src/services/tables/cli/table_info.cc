#include "services/tables/cli/table_info.h"

#include <algorithm>
#include <ranges>

#include "engine/base/contains.h"
#include "engine/base/csv.h"
#include "engine/base/parse_as.h"
#include "front/command/output.h"
#include "services/tables/cli/text_value.h"
#include "services/tables/cql/functions/values.h"
#include "services/tables/language/lexer.h"
#include "services/tables/language/literal.h"
#include "services/tables/language/parser.h"
#include "services/tables/language/user_types.h"

namespace asterism {
namespace {

using cql::CqlClient;
using cql::CqlReply;
using SystemRow = std::vector<std::optional<Bytes>>;

constexpr int32_t schema_page_rows = 5000;

std::string text_of(const std::optional<Bytes>& cell) { return cell.value_or(""); }

std::vector<std::string> list_of_texts(const std::optional<Bytes>& cell) {
  std::vector<std::string> texts;
  if (!cell) return texts;
  for (const cql::MaybeView& item : cql::split_collection(tables::DataType::list(tables::TypeKind::text), *cell))
    texts.emplace_back(item.value_or(""));
  return texts;
}

Task<Result<tables::UserTypes>> read_user_types(CqlClient& client, std::string keyspace, cql::CqlQueryOptions options,
                                                Instant deadline) {
  const std::string text =
      "SELECT type_name, field_names, field_types FROM system_schema.types WHERE keyspace_name = " +
      cql::quote_string(keyspace);
  CO_TRY(const auto rows, co_await client.query_all(text, deadline, options));
  std::vector<tables::TypeDefinition> definitions;
  for (const SystemRow& row : rows) {
    if (row.size() != 3) co_return fail(ErrorCode::corrupt, "the node's system_schema.types is malformed");
    tables::TypeDefinition definition{.keyspace = keyspace, .name = text_of(row[0]), .fields = {}};
    const std::vector<std::string> names = list_of_texts(row[1]);
    const std::vector<std::string> types = list_of_texts(row[2]);
    for (size_t i = 0; i < std::min(names.size(), types.size()); ++i)
      definition.fields.push_back({.name = names[i], .type = types[i]});
    definitions.push_back(std::move(definition));
  }
  co_return tables::make_user_types(std::move(definitions));
}

Result<TableColumn> column_of(const SystemRow& row, const tables::UserTypes& types) {
  TableColumn column;
  column.name = text_of(row[0]);
  TRY(column.type, tables::DataType::parse(text_of(row[1]), &types));
  const std::string kind = text_of(row[2]);
  if (kind == "partition_key") column.kind = TableColumn::Kind::partition;
  if (kind == "clustering") column.kind = TableColumn::Kind::clustering;
  column.is_static = kind == "static";
  if (row[3] && row[3]->size() == 4) column.position = load_big_endian<int32_t>(row[3]->data());
  return column;
}

void add_ring_node(const SystemRow& row, ClientRing& ring) {
  if (!row[0] || !row[1] || row[1]->size() != 4) return;
  for (const std::string& text : list_of_texts(row[2]))
    if (const auto token = parse_as<int64_t>(text)) ring.tokens.emplace_back(*token, ring.nodes.size());
  const int32_t port = load_big_endian<int32_t>(row[1]->data());
  ring.nodes.push_back({to_display(tables::TypeKind::inet, *row[0]), static_cast<uint16_t>(port)});
}

}  // namespace

std::string TableInfo::quoted_name() const {
  return cql::quote_identifier(keyspace) + "." + cql::quote_identifier(table);
}

std::vector<std::string> TableInfo::partition_key() const {
  std::vector<std::string> names;
  for (const TableColumn& column : columns)
    if (column.kind == TableColumn::Kind::partition) names.push_back(cql::quote_identifier(column.name));
  return names;
}

Status parse_table_name(const std::string& text, std::string& keyspace, std::string& table) {
  cql::Lexer lexer(text);
  const cql::Token first = lexer.next(), dot = lexer.next(), second = lexer.next();
  if (!first.is_name() || !dot.is('.') || !second.is_name() || lexer.next().kind != cql::Token::Kind::end)
    return fail(ErrorCode::invalid_argument, "'{}' names no table: write KEYSPACE.TABLE, such as shop.orders",
                printable(text));
  keyspace = first.content();
  table = second.content();
  return {};
}

std::vector<std::string> split_names(const std::string& text) {
  std::vector<std::string> names;
  std::string_view rest = text;
  while (!rest.empty()) {
    size_t end = rest.find(',');
    if (rest.starts_with('"')) end = rest.find(',', std::min(rest.find('"', 1), rest.size()));
    std::string_view name = rest.substr(0, end);
    rest.remove_prefix(end == std::string_view::npos ? rest.size() : end + 1);
    while (name.starts_with(' ')) name.remove_prefix(1);
    while (name.ends_with(' ')) name.remove_suffix(1);
    const cql::Token token = cql::Lexer(name).next();
    names.push_back(token.text.size() == name.size() && !name.empty() ? token.content() : std::string(name));
  }
  return names;
}

Task<Result<TableInfo>> read_table(CqlClient& client, std::string keyspace, std::string table, Instant deadline) {
  TableInfo info{std::move(keyspace), std::move(table), {}};
  cql::CqlQueryOptions options;
  options.consistency = cql::wire::Consistency::one;
  options.page_size = schema_page_rows;
  const std::string text = fmt::format(
      "SELECT column_name, type, kind, position FROM system_schema.columns WHERE keyspace_name = {} AND table_name = "
      "{}",
      cql::quote_string(info.keyspace), cql::quote_string(info.table));
  CO_TRY(const auto rows, co_await client.query_all(text, deadline, options));
  tables::UserTypes types;  // read when a column needs them
  for (const SystemRow& row : rows) {
    if (!column_of(row, types)) {
      CO_TRY(types, co_await read_user_types(client, info.keyspace, options, deadline));
    }
    CO_TRY(TableColumn column, column_of(row, types));
    info.columns.push_back(std::move(column));
  }
  if (info.columns.empty())
    co_return fail(ErrorCode::not_found, "there is no table {}: asterism cql -e 'DESCRIBE TABLES' lists them",
                   info.quoted_name());
  std::ranges::sort(info.columns, [](const TableColumn& a, const TableColumn& b) {
    return std::tie(a.kind, a.position, a.name) < std::tie(b.kind, b.position, b.name);
  });
  co_return info;
}

const TableColumn* find_column(const TableInfo& table, std::string_view name) {
  name = trimmed(name);
  const auto exact = [&](std::string_view wanted) {
    const auto found = std::ranges::find(table.columns, wanted, &TableColumn::name);
    return found == table.columns.end() ? nullptr : &*found;
  };
  if (const TableColumn* column = exact(name)) return column;
  if (const TableColumn* column = has_text_mark(name) ? exact(name.substr(1)) : nullptr) return column;
  const cql::Token token = cql::Lexer(name).next();
  if (token.is_name() && token.text.size() == name.size())
    if (const TableColumn* column = exact(token.content())) return column;
  const TableColumn* only = nullptr;
  for (const TableColumn& column : table.columns) {
    if (folded(column.name) != folded(name)) continue;
    if (only != nullptr) return nullptr;
    only = &column;
  }
  return only;
}

Result<std::vector<TableColumn>> choose_columns(const TableInfo& table, const std::vector<std::string>& names) {
  if (names.empty()) return table.columns;
  std::vector<TableColumn> chosen;
  for (const std::string& name : names) {
    const TableColumn* found = find_column(table, name);
    if (found == nullptr)
      return fail(ErrorCode::invalid_argument, "{} has no column {}: it has {}", table.quoted_name(), printable(name),
                  fmt::join(std::views::transform(table.columns, &TableColumn::name), ", "));
    if (std::ranges::find(chosen, found->name, &TableColumn::name) != chosen.end())
      return fail(ErrorCode::invalid_argument, "column {} is named twice", printable(name));
    chosen.push_back(*found);
  }
  return chosen;
}

Task<Result<ClientRing>> read_ring(CqlClient& client, std::vector<Address> named, Instant deadline) {
  cql::CqlQueryOptions options;
  options.consistency = cql::wire::Consistency::one;
  ClientRing ring;
  CO_TRY(auto rows,
         co_await client.query_all("SELECT rpc_address, rpc_port, tokens FROM system.local", deadline, options));
  CO_TRY(auto peers, co_await client.query_all("SELECT native_address, native_port, tokens FROM system.peers_v2",
                                               deadline, options));
  std::ranges::move(peers, std::back_inserter(rows));
  for (const SystemRow& row : rows) add_ring_node(row, ring);
  std::ranges::sort(ring.tokens);
  if (ring.nodes.empty())
    co_return fail(ErrorCode::unavailable, "the node knows no cluster yet: try again in a moment");
  for (Address& address : named)
    if (!contains(ring.nodes, address)) ring.nodes.push_back(std::move(address));
  co_return ring;
}

Task<Result<Bytes>> prepare_statement(CqlClient& client, std::string text, Instant deadline) {
  CO_TRY(const CqlReply reply, co_await client.prepare(std::move(text), deadline));
  if (reply.error()) co_return fail(error_of(*reply.error()));
  const auto* prepared = reply.get<cql::wire::Prepared>();
  if (!prepared) co_return fail(ErrorCode::corrupt, "the server answered PREPARE with something else");
  co_return prepared->id;
}

bool may_succeed_later(cql::wire::CqlErrorCode code) {
  using enum cql::wire::CqlErrorCode;
  switch (code) {
    case server_error:
    case unavailable:
    case overloaded:
    case is_bootstrapping:
    case write_timeout:
    case read_timeout:
    case write_failure:
    case read_failure:
      return true;
    default:
      return false;
  }
}

Error error_of(const cql::wire::ErrorResponse& error) {
  return {may_succeed_later(error.code) ? ErrorCode::unavailable : ErrorCode::invalid_argument,
          fmt::format("{}: {}", cql_error_name(error.code), printable(error.message))};
}

}  // namespace asterism
