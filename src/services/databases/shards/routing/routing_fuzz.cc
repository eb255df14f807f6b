// Planning takes any statement, and the decoders and the division of COPY take any bytes.
#include "services/databases/shards/routing/controls.h"
#include "services/databases/shards/routing/test_layout.h"
#include "services/databases/shards/routing/type_ids.h"

namespace {

using namespace asterism;
using namespace asterism::databases::shards;

void plan_text(const std::string& text, const Arguments& arguments) {
  for (const Statement& statement : parse_statements(text).value_or(std::vector<Statement>())) {
    if (control_of(statement) == Control::setting) (void)replayed_setting(statement, arguments);
    if (control_of(statement) != Control::none) continue;
    const Plan plan = plan_statement(statement, test_layout(), {});
    (void)route_of(plan, arguments, test_layout().map);
    if (plan.selection) (void)plan.selection->cursor(2, 2);
    if (!plan.rows) continue;
    (void)plan.rows->key_query(arguments);
    (void)plan.rows->divide(arguments, std::vector<std::optional<std::string>>(2, "1"), test_layout().map);
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const Bytes bytes(reinterpret_cast<const char*>(data), size);
  const Parameter parameters[] = {{.value = bytes}, {.value = bytes, .format = 1}};
  for (const char* start : {"", "SELECT count(*) FROM b ", "INSERT INTO a VALUES ", "INSERT INTO a ", "COPY a "})
    plan_text(start + bytes.substr(0, bytes.find('\0')), {.parameters = parameters});
  (void)postgres_sql::check_tree_size(bytes);
  (void)ParseRequest::decode(bytes);
  (void)BindRequest::decode(bytes);
  (void)Subject::decode(bytes);
  (void)TypeIds("1 a", "2 a").for_client(bytes);
  (void)hash_of_text(KeyKind::uuid, bytes);
  for (const CopyFormat::Kind kind : {CopyFormat::Kind::text, CopyFormat::Kind::csv, CopyFormat::Kind::binary}) {
    CopyRows rows({{.kind = kind, .escape = '\\'}, 1}, test_layout().map);
    if (rows.add(bytes.substr(0, size / 2)) && rows.add(bytes.substr(size / 2))) rows.finish();
  }
  return 0;
}
