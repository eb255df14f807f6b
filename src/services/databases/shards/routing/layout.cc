#include "services/databases/shards/routing/layout.h"

#include <boost/json/parse.hpp>

#include "services/databases/shards/routing/syntax.h"
#include "services/databases/state/directory.h"

namespace asterism::databases::shards {

namespace {

std::vector<std::string> texts_in(Node list) {
  std::vector<std::string> texts;
  for (const Node& item : list.items()) texts.emplace_back(item.text());
  return texts;
}

Table table_in(Node described) {
  const auto text = [&](std::string_view field) { return std::string(described[field].text()); };
  Table table{.schema = text("schema"),
              .name = text("name"),
              .key = text("key"),
              .key_default = text("default"),
              .is_key_always_generated = text("identity") == "a",
              .columns = texts_in(described["columns"]),
              .column_types = texts_in(described["types"]),
              .copied_columns = texts_in(described["copied"]),
              .mirror_schema = text("mirror"),
              .mirror_parts = texts_in(described["parts"])};
  if (text("kind") == "reference") table.kind = Table::Kind::reference;
  if (text("kind") == "distributed") table.kind = Table::Kind::distributed;
  if (text("kind") == "spanning") table.kind = Table::Kind::spanning;
  if (text("type") == "text") table.key_kind = KeyKind::text;
  if (text("type") == "uuid") table.key_kind = KeyKind::uuid;
  return table;
}

}  // namespace

Result<Layout> Layout::parse(std::string_view json) {
  boost::json::error_code malformed;
  const boost::json::value tree = boost::json::parse(json, malformed);
  const Node root(&tree, {});
  if (!root["version"]) return fail(ErrorCode::corrupt, "the first shard does not describe its tables");
  Layout layout;
  layout.version = root["version"].integer();
  for (const Node& shard : root["shards"].items())
    layout.map.shards.push_back({.instance = std::string(shard["instance"].text()),
                                 .modulus = std::max<uint64_t>(shard["modulus"].integer(), 1),
                                 .remainder = static_cast<uint64_t>(shard["remainder"].integer())});
  if (layout.map.shards.empty() || layout.map.size() > shards_max)
    return fail(ErrorCode::corrupt, "the first shard does not list the shards");
  layout.own_types = root["types"].text();
  for (const Node& described : root["tables"].items())
    layout.tables.emplace(described["name"].text(), table_in(described));
  for (const Node& function : root["functions"].items()) layout.spanning_functions.emplace(function.text());
  return layout;
}

Result<const Table*> Layout::find(std::string_view schema, std::string_view name) const {
  const Table* found = nullptr;
  for (auto [each, end] = tables.equal_range(name); each != end; ++each) {
    if (!schema.empty() && each->second.schema != schema) continue;
    if (found != nullptr)
      return refusal(fmt::format("the name {} without its schema", in_quotes(name, '"')),
                     "Several schemas have such a table, and not all are local: name the schema.");
    found = &each->second;
  }
  return found != nullptr && found->kind != Table::Kind::local ? found : nullptr;
}

}  // namespace asterism::databases::shards
