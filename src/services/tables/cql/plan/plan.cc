#include "services/tables/cql/plan/plan.h"

#include <algorithm>

#include "engine/base/work.h"
#include "services/tables/cql/plan/plan_schema.h"
#include "services/tables/cql/plan/plan_select.h"
#include "services/tables/cql/plan/plan_write.h"
#include "services/tables/language/parser.h"
#include "services/tables/schema/index_rules.h"

namespace asterism::cql {

namespace {

/// Drivers read these before they know what their user may do. What others have prepared is not among them.
bool is_read_by_everybody(std::string_view keyspace, std::string_view table) {
  if (keyspace == "system") return table != "prepared_statements";
  if (keyspace == "system_traces") return true;  // its tables hide the traces of other roles
  return keyspace == "system_schema" || keyspace == "system_virtual_schema";
}

class Planner {
 public:
  Planner(const Statement& statement, std::string_view keyspace, const Catalog& catalog)
      : statement_(statement), keyspace_(keyspace), catalog_(catalog), specs_(statement.markers) {}

  Answer<PlanPtr> run() {
    plan_->schema_version = catalog_.schema.version_index();
    TRY_STATUS(std::visit([this](const auto& body) { return make(body); }, statement_.body));
    plan_->bind_markers = specs_.take();
    plan_->user_type_bytes = specs_.user_type_bytes();
    for (const BindMarker& marker : statement_.markers) plan_->marker_names.push_back(marker.name);
    return PlanPtr(std::move(plan_));
  }

 private:
  struct Target {
    TablePtr table;
    const VirtualTable* virtual_table = nullptr;
  };

  Answer<std::string> resolve_keyspace(const QualifiedName& name) const {
    const std::string& keyspace = name.keyspace.empty() ? keyspace_ : name.keyspace;
    if (keyspace.empty()) {
      return invalid("No keyspace has been specified. USE a keyspace, or explicitly specify keyspace.tablename");
    }
    return keyspace;
  }

  void need(Permission permission, std::string resource) {
    Need made{permission, std::move(resource)};
    if (std::ranges::find(plan_->needs, made) == plan_->needs.end()) plan_->needs.push_back(std::move(made));
  }

  /// On a fiber they are copied, since the schema may change while it gives way.
  const tables::UserTypes& types_of(const std::string& keyspace) {
    const tables::UserTypes& types = catalog_.schema.types(keyspace);
    if (thread_work.suspendable == nullptr) return types;
    return copied_types_.try_emplace(keyspace, types).first->second;
  }

  Answer<Target> resolve(const QualifiedName& name, Permission permission) {
    TRY(std::string keyspace, resolve_keyspace(name));
    Target target;
    target.virtual_table = catalog_.virtual_tables.find(keyspace, name.name);
    target.table = target.virtual_table ? target.virtual_table->table() : catalog_.schema.table(keyspace, name.name);
    if (!target.table) target.table = catalog_.schema.view(keyspace, name.name);
    if (!target.table) {
      const bool known = catalog_.schema.keyspace(keyspace) || catalog_.virtual_tables.has_keyspace(keyspace);
      if (!known) return invalid("keyspace {} does not exist", keyspace);
      return invalid("table {} does not exist", name.name);
    }
    const std::string& guarded = target.table->base.empty() ? name.name : target.table->base;
    if (!is_read_by_everybody(keyspace, name.name)) need(permission, table_resource(keyspace, guarded));
    specs_.set_user_types(types_of(keyspace));
    plan_->keyspace = std::move(keyspace);
    plan_->table = name.name;
    return target;
  }

  Answer<TablePtr> resolve_for_write(const QualifiedName& name) {
    TRY(Target target, resolve(name, Permission::write));
    if (target.virtual_table)
      return invalid("Modification is not supported by table {}.{}", plan_->keyspace, name.name);
    if (!target.table->base.empty()) return invalid("Cannot directly modify a materialized view");
    return target.table;
  }

  Answer<void> make(const Select& select) {
    TRY(Target target, resolve(select.table, Permission::read));
    TRY(auto planned, plan_select(select, target.table, target.virtual_table, specs_));
    plan_->result.columns.reserve(planned->selections.size());
    for (const Selection& selection : planned->selections) {
      spend_work(1);
      TRY(wire::WireType type, specs_.expand(selection.type));
      plan_->result.columns.push_back({target.table->keyspace, target.table->name, selection.name, std::move(type)});
    }
    plan_->result.column_count = static_cast<uint32_t>(plan_->result.columns.size());
    TRY(plan_->encoded_result, answer(wire::EncodedMetadata::create(plan_->result, wire::max_version)));
    find_key_markers(planned->where);
    plan_->body = std::move(planned);
    return {};
  }

  Answer<WritePlanPtr> plan_write(const Insert& insert) {
    TRY(TablePtr table, resolve_for_write(insert.table));
    return plan_insert(insert, std::move(table), specs_);
  }
  Answer<WritePlanPtr> plan_write(const Update& update) {
    TRY(TablePtr table, resolve_for_write(update.table));
    return plan_update(update, std::move(table), specs_);
  }
  Answer<WritePlanPtr> plan_write(const Delete& statement) {
    TRY(TablePtr table, resolve_for_write(statement.table));
    return plan_delete(statement, std::move(table), specs_);
  }

  template <class Write>
    requires std::is_same_v<Write, Insert> || std::is_same_v<Write, Update> || std::is_same_v<Write, Delete>
  Answer<void> make(const Write& write) {
    TRY(WritePlanPtr planned, plan_write(write));
    need_for(*planned);
    if (!planned->json) find_key_markers(planned->where);
    plan_->body = std::move(planned);
    return {};
  }

  Answer<void> make(const Batch& batch) {
    if (batch.using_.ttl) return invalid("Global TTL on the BATCH statement is not supported.");
    auto planned = std::make_shared<BatchPlan>();
    planned->kind = batch.kind;
    if (batch.using_.timestamp) {
      TRY(planned->timestamp, rare(plan_timestamp(*batch.using_.timestamp, nullptr, specs_)));
    }
    for (const auto& statement : batch.statements) {
      TRY(WritePlanPtr write, std::visit([this](const auto& body) { return plan_write(body); }, statement));
      if (planned->timestamp && write->timestamp) {
        return invalid("Timestamp must be set either on BATCH or individual statements");
      }
      if (planned->writes.empty() && !write->json) find_key_markers(write->where);
      need_for(*write);
      planned->writes.push_back(std::move(write));
    }
    TRY_STATUS(check_batch(*planned));
    plan_->body = std::move(planned);
    return {};
  }

  Answer<void> make(const Use& use) {
    const bool known = catalog_.schema.keyspace(use.keyspace) || catalog_.virtual_tables.has_keyspace(use.keyspace);
    if (!known) return invalid("Keyspace '{}' does not exist", use.keyspace);
    plan_->body = UsePlan{use.keyspace};
    return {};
  }

  template <class SchemaStatement>
    requires requires(SchemaPlan& plan, const SchemaStatement& statement) { plan.statement = statement; }
  Answer<void> make(const SchemaStatement& statement) {
    auto planned = std::make_shared<SchemaPlan>();
    if constexpr (requires { statement.table; }) {
      SchemaStatement resolved = statement;
      TRY(resolved.table.keyspace, resolve_keyspace(statement.table));
      plan_->keyspace = resolved.table.keyspace;
      plan_->table = resolved.table.name;
      need_for(resolved);
      planned->statement = std::move(resolved);
    } else if constexpr (requires { statement.type; }) {
      SchemaStatement resolved = statement;
      TRY(resolved.type.keyspace, resolve_keyspace(statement.type));
      plan_->keyspace = resolved.type.keyspace;
      plan_->table = resolved.type.name;
      need_for(resolved);
      planned->statement = std::move(resolved);
    } else {
      plan_->keyspace = statement.name;
      need_for(statement);
      planned->statement = statement;
    }
    // No schema makes it possible, so PREPARE fails as EXECUTE would.
    if constexpr (std::is_same_v<SchemaStatement, CreateTable>)
      if (statement.compact_storage) return invalid("COMPACT STORAGE tables are not allowed");
    plan_->body = std::move(planned);
    return {};
  }

  Answer<void> make(const DropIndex& statement) {
    DropIndex resolved = statement;
    TRY(resolved.index.keyspace, resolve_keyspace(statement.index));
    const tables::Keyspace* keyspace = catalog_.schema.keyspace(resolved.index.keyspace);
    if (const TablePtr table = keyspace ? table_of_index(*keyspace, statement.index.name) : nullptr) {
      resolved.indexed_table = table->name;
      need(Permission::alter, table_resource(table->keyspace, table->name));
    }
    plan_->keyspace = resolved.index.keyspace;
    plan_->table = resolved.indexed_table;
    plan_->body = std::make_shared<const SchemaPlan>(std::move(resolved));
    return {};
  }

  Answer<void> make(const CreateView& statement) { return make_for_view(statement); }
  Answer<void> make(const AlterView& statement) { return make_for_view(statement); }
  Answer<void> make(const DropView& statement) { return make_for_view(statement); }
  template <class ViewStatement>
  Answer<void> make_for_view(ViewStatement statement) {
    if (!statement_.markers.empty())
      return invalid("Bind variables are not allowed in CREATE MATERIALIZED VIEW statements");
    TRY(statement.view.keyspace, resolve_keyspace(statement.view));
    if (statement.base.keyspace.empty()) statement.base.keyspace = statement.view.keyspace;
    const TablePtr view = catalog_.schema.view(statement.view.keyspace, statement.view.name);
    if (view && statement.base.name.empty()) statement.base.name = view->base;
    if (!statement.base.name.empty()) need_for_table(Permission::alter, statement.base);
    plan_->keyspace = statement.view.keyspace;
    plan_->table = statement.view.name;
    plan_->body = std::make_shared<const SchemaPlan>(std::move(statement));
    return {};
  }

  /// The answer to a conditional write has rows.
  void need_for(const WritePlan& write) {
    if (write.is_conditional()) need(Permission::read, table_resource(write.table->keyspace, write.table->name));
  }
  void need_for(const CreateKeyspace&) { need(Permission::create, std::string(data_resources)); }
  void need_for(const AlterKeyspace& statement) { need(Permission::alter, keyspace_resource(statement.name)); }
  void need_for(const DropKeyspace& statement) { need(Permission::drop, keyspace_resource(statement.name)); }
  void need_for(const CreateTable& statement) { need(Permission::create, keyspace_resource(statement.table.keyspace)); }
  void need_for(const AlterTable& statement) { need_for_table(Permission::alter, statement.table); }
  void need_for(const DropTable& statement) { need_for_table(Permission::drop, statement.table); }
  void need_for(const Truncate& statement) { need_for_table(Permission::write, statement.table); }
  void need_for(const CreateType& statement) { need(Permission::create, keyspace_resource(statement.type.keyspace)); }
  void need_for(const AlterType& statement) { need(Permission::alter, keyspace_resource(statement.type.keyspace)); }
  void need_for(const DropType& statement) { need(Permission::drop, keyspace_resource(statement.type.keyspace)); }
  void need_for(const CreateIndex& statement) { need_for_table(Permission::alter, statement.table); }
  void need_for_table(Permission permission, const QualifiedName& table) {
    need(permission, table_resource(table.keyspace, table.name));
  }

  Answer<void> make(const RoleStatement&) { return invalid("Statements about roles cannot be prepared"); }
  Answer<void> make(const Describe&) { return invalid("DESCRIBE is not supported yet"); }
  Answer<void> make(const Unsupported& statement) {
    if (statement.is_conditional && statement.what.starts_with("DROP ")) {
      plan_->body = EmptyPlan();
      return {};
    }
    const auto names = [&](std::string_view kind) { return statement.what.ends_with(kind); };
    if (!names(" FUNCTION") && !names(" AGGREGATE") && !names(" TRIGGER"))
      return invalid("{} is not supported", statement.what);
    return invalid("{} is not supported: Asterism does not run functions in Java", statement.what);
  }

  /// Which markers are the partition key's columns, alone and compared with =.
  void find_key_markers(const WherePlan& where) {
    for (const Restriction& restriction : where.partition) {
      const bool bound = restriction.op == Operator::equal && restriction.alternatives.size() == 1 &&
                         restriction.alternatives[0].parts[0].is_bare_marker();
      if (!bound) {
        plan_->partition_key_indexes.clear();
        return;
      }
      plan_->partition_key_indexes.push_back(static_cast<uint16_t>(restriction.alternatives[0].parts[0].marker));
    }
  }

  const Statement& statement_;
  std::string keyspace_;
  const Catalog& catalog_;
  std::map<std::string, tables::UserTypes> copied_types_;  // by keyspace
  MarkerSpecs specs_;
  std::shared_ptr<Plan> plan_ = std::make_shared<Plan>();
};

}  // namespace

Answer<PlanPtr> make_plan(const Statement& statement, std::string_view keyspace, const Catalog& catalog) {
  return Planner(statement, keyspace, catalog).run();
}

Answer<PlanPtr> make_plan(std::string_view text, std::string_view keyspace, const Catalog& catalog) {
  auto statement = parse(text);
  if (!statement) {
    return std::unexpected(wire::ErrorResponse{wire::CqlErrorCode::syntax_error, statement.error().message, {}});
  }
  return make_plan(*statement, keyspace, catalog);
}

}  // namespace asterism::cql
