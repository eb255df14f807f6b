#include "services/streams/session/system_rows.h"

#include <fmt/ranges.h>

#include <ranges>
#include <set>

#include "engine/base/hash.h"
#include "services/streams/session/system_relations.h"
#include "services/streams/types/array.h"
#include "services/streams/types/described_types.h"
#include "services/streams/types/identifiers.h"

namespace asterism::streams::session {

namespace {

using Listed = SystemFacts::Listed;
using SystemRows = std::vector<Row>;

/// The owner of what was created without logins.
constexpr std::string_view system_owner = "asterism";
constexpr int64_t pg_class_oid = 1259, pg_rewrite_oid = 2618, default_collation_oid = 100;
/// What belongs to a user's relation has that relation's oid plus one of these.
constexpr int64_t index_oids = 1 << 27, constraint_oids = 2 << 27, rule_oids = 3 << 27;

Value as_text(std::string_view text) { return std::string(text); }
Value text_or_null(std::string_view text) { return text.empty() ? Value() : as_text(text); }
Value number(uint64_t value) { return static_cast<int64_t>(value); }
Value yes_or_no(bool is_true) { return as_text(is_true ? "YES" : "NO"); }

Value name_oid(std::string_view name) {
  constexpr uint64_t first_name_oid = 4 << 27;
  return number(first_name_oid + xxh3(name) % first_name_oid);
}

Value role_oid(std::string_view name) { return name.empty() || name == system_owner ? number(10) : name_oid(name); }

Value namespace_oid(std::string_view name) {
  if (name == system_schema) return number(11);
  if (name == public_schema) return number(2200);
  return name == information_schema ? number(13000) : name_oid(name);
}

bool is_table(const Relation& relation) {
  return relation.kind == Relation::Kind::table || relation.kind == Relation::Kind::source;
}
bool is_materialized(const Relation& relation) { return relation.kind == Relation::Kind::materialized_view; }

std::string_view schema_of(const Relation& relation) {
  return is_known(relation.id) && relation.schema.empty() ? system_schema : schema_name(relation);
}
Value schema_text(const Relation& relation) { return as_text(schema_of(relation)); }
Value name_text(const Relation& relation) { return as_text(own_name(relation)); }
Value owner_text(const Relation& relation) { return as_text(relation.owner.empty() ? system_owner : relation.owner); }

bool is_visible(const SystemFacts& facts, const Relation& relation) {
  const std::shared_ptr<const Relation> found = facts.catalog.find("", own_name(relation));
  return found != nullptr && found->id == relation.id;
}

std::string qualified(const Relation& relation, std::string_view name) {
  return fmt::format("{}.{}", quoted_identifier(schema_of(relation)), quoted_identifier(name));
}

Value default_text(const Relation& relation, size_t place) {
  return place < relation.defaults.size() ? text_or_null(relation.defaults[place]) : Value();
}

/// The places of the columns that `*` has.
auto shown_places(const Relation& relation) {
  return std::views::iota(size_t{0}, relation.columns.size()) |
         std::views::filter([&](size_t place) { return !relation.columns[place].is_hidden; });
}

/// An array with a value for each column of the primary key.
Value for_key(const Relation& table, const std::function<Value(uint32_t place)>& value_of) {
  Row values;
  for (const uint32_t place : table.primary_key) values.push_back(value_of(place));
  return make_array(std::move(values));
}

std::string key_list(const Relation& table) {
  const auto name_at = [&](uint32_t place) { return quoted_identifier(table.columns[place].name); };
  return fmt::format("({})", fmt::join(table.primary_key | std::views::transform(name_at), ", "));
}

Value index_definition(const Relation& table) {
  return fmt::format("CREATE UNIQUE INDEX {} ON {} USING btree {}", quoted_identifier(key_name(table)),
                     qualified(table, own_name(table)), key_list(table));
}

Value collation_of(Type type) { return number(element_of(type) == Type::text ? default_collation_oid : 0); }

std::map<std::string, std::string, std::less<>> schemas_with_owners(const SystemFacts& facts) {
  auto schemas = facts.catalog.schema()->namespaces;
  for (const std::string_view name : {system_schema, information_schema, public_schema}) schemas.emplace(name, "");
  for (const auto& [name, relation] : facts.catalog.known()) schemas.emplace(schema_of(*relation), "");
  for (auto& [name, owner] : schemas)
    if (owner.empty()) owner = system_owner;
  return schemas;
}

// pg_catalog

void list_statuses(const SystemFacts& facts, SystemRows& rows) {
  for (const RelationStatus& status : facts.statuses) {
    rows.push_back({status.relation->name, is_materialized(*status.relation) ? "materialized view" : "table",
                    status.state, text_or_null(status.problem), number(status.flow), text_or_null(status.node),
                    number(status.rows), number(status.errors), number(status.late_rows), number(status.records),
                    number(status.lag), number(status.unsent_records), number(status.disk_bytes),
                    status.watermark ? Value(*status.watermark) : Value(), text_or_null(status.held_by),
                    class_oid(*status.relation)});
  }
}

void list_access_methods(const SystemFacts&, SystemRows& rows) {
  rows = {{number(2), "heap", "t"}, {number(403), "btree", "i"}};
}

void list_defaults(const SystemFacts&, const Listed& each, SystemRows& rows) {
  for (const size_t place : shown_places(*each.relation))
    if (const Value preset = default_text(*each.relation, place); !is_null(preset))
      rows.push_back({name_oid(fmt::format("{} {}", each.relation->id, place)), class_oid(*each.relation),
                      number(place + 1), preset});
}

void list_attributes(const SystemFacts&, const Listed& each, SystemRows& rows) {
  const Relation& relation = *each.relation;
  const auto add = [&](int64_t owner, size_t position, const Column& column, bool has_default) {
    const int16_t size = size_of(column.type);
    rows.push_back({owner, column.name, number(described_oid(column)), int64_t{size}, number(position),
                    number(is_array(column.type) ? 1 : 0), int64_t{type_modifier_of(column)}, size < 0 ? "x" : "p",
                    column.not_null, has_default, collation_of(column.type)});
  };
  for (const size_t place : shown_places(relation))
    add(class_oid(relation), place + 1, relation.columns[place], !is_null(default_text(relation, place)));
  for (size_t i = 0; i < relation.primary_key.size(); ++i)
    add(class_oid(relation) + index_oids, i + 1, relation.columns[relation.primary_key[i]], false);
}

void list_classes(const SystemFacts& facts, const Listed& each, SystemRows& rows) {
  const Relation& relation = *each.relation;
  const bool is_found = is_visible(facts, relation), has_key = !relation.primary_key.empty();
  const auto printed = [&](std::string_view name) {
    return is_found ? quoted_identifier(name) : qualified(relation, name);
  };
  const Value schema = namespace_oid(schema_of(relation)), owner = role_oid(relation.owner);
  const char* kind = is_table(relation) ? "r" : (is_materialized(relation) ? "m" : "v");
  const bool is_stored = is_table(relation) || is_materialized(relation);
  rows.push_back({class_oid(relation), name_text(relation), schema, owner, number(is_stored ? 2 : 0), has_key, kind,
                  number(relation.columns.size()), relation.plan != nullptr && !is_table(relation),
                  text_or_null(relation.definition), is_found, printed(own_name(relation)), each.may_read,
                  each.may_write});
  if (!has_key) return;
  rows.push_back({class_oid(relation) + index_oids, key_name(relation), schema, owner, number(403), false, "i",
                  number(relation.primary_key.size()), false, Value(), is_found, printed(key_name(relation)), false,
                  false});
}

void list_class_names(const SystemFacts& facts, const Listed& each, SystemRows& rows) {
  const Relation& relation = *each.relation;
  rows.push_back({make_array({schema_text(relation), name_text(relation)}), class_oid(relation)});
  if (is_visible(facts, relation)) rows.push_back({make_array({name_text(relation)}), class_oid(relation)});
}

void list_collations(const SystemFacts&, SystemRows& rows) {
  rows = {{default_collation_oid, "default"}, {number(950), "C"}, {number(951), "POSIX"}};
}

void list_constraints(const SystemFacts&, const Listed& each, SystemRows& rows) {
  const Relation& table = *each.relation;
  if (table.primary_key.empty()) return;
  rows.push_back({class_oid(table) + constraint_oids, key_name(table), namespace_oid(schema_of(table)),
                  class_oid(table), class_oid(table) + index_oids,
                  for_key(table, [](uint32_t place) { return number(place + 1); }), "PRIMARY KEY " + key_list(table)});
}

void list_databases(const SystemFacts& facts, SystemRows& rows) { rows = {{facts.database}}; }

/// A view has a rule, which depends on the view and on what that names.
void list_dependencies(const SystemFacts& facts, const Listed& each, SystemRows& rows) {
  const Relation& view = *each.relation;
  if (view.plan == nullptr || is_table(view)) return;
  const int64_t rule = class_oid(view) + rule_oids;
  rows.push_back({pg_rewrite_oid, rule, pg_class_oid, class_oid(view), "i"});
  for (const RelationId id : view.uses) {
    const Entry& used = *facts.catalog.schema()->find(id);
    const auto known = facts.catalog.known().find(used.relation->name);
    if (used.is_unnamed() && known == facts.catalog.known().end()) continue;
    rows.push_back(
        {pg_rewrite_oid, rule, pg_class_oid, class_oid(used.is_unnamed() ? *known->second : *used.relation), "n"});
  }
}

void list_keywords(const SystemFacts&, SystemRows& rows) {
  for (const auto word : std::views::split(sql_keywords, ' '))
    if (!word.empty()) rows.push_back({as_text(std::string_view(word))});
}

void list_indexes(const SystemFacts&, const Listed& each, SystemRows& rows) {
  const Relation& table = *each.relation;
  if (table.primary_key.empty()) return;
  const Value count = number(table.primary_key.size()), zeros = for_key(table, [](uint32_t) { return number(0); });
  rows.push_back({class_oid(table) + index_oids, class_oid(table), count, count,
                  for_key(table, [](uint32_t place) { return number(place + 1); }),
                  for_key(table, [&](uint32_t place) { return collation_of(table.columns[place].type); }), zeros, zeros,
                  index_definition(table),
                  for_key(table, [&](uint32_t place) { return quoted_identifier(table.columns[place].name); })});
}

void list_pg_indexes(const SystemFacts&, const Listed& each, SystemRows& rows) {
  const Relation& table = *each.relation;
  if (!table.primary_key.empty())
    rows.push_back({schema_text(table), name_text(table), key_name(table), index_definition(table)});
}

void list_pg_matviews(const SystemFacts&, const Listed& each, SystemRows& rows) {
  const Relation& view = *each.relation;
  if (is_materialized(view)) rows.push_back({schema_text(view), name_text(view), owner_text(view), view.definition});
}

void list_namespaces(const SystemFacts& facts, SystemRows& rows) {
  for (const auto& [name, owner] : schemas_with_owners(facts))
    rows.push_back({namespace_oid(name), name, role_oid(owner)});
}

void list_rules(const SystemFacts&, const Listed& each, SystemRows& rows) {
  if (each.relation->plan != nullptr && !is_table(*each.relation))
    rows.push_back({class_oid(*each.relation) + rule_oids, class_oid(*each.relation)});
}

/// The session's own role, and the owners of what it sees.
void list_roles(const SystemFacts& facts, SystemRows& rows) {
  std::set<std::string> names{facts.user};
  for (const auto& [name, owner] : schemas_with_owners(facts)) names.insert(owner);
  for (const Listed& each : facts.relations)
    if (!each.relation->owner.empty()) names.insert(each.relation->owner);
  for (const std::string& name : names)
    rows.push_back({name, role_oid(name), name == facts.user && facts.settings->at("is_superuser") == "on"});
}

void list_settings(const SystemFacts& facts, SystemRows& rows) {
  for (const auto& [name, value] : *facts.settings) rows.push_back({setting_title(name), value});
}

void list_pg_tables(const SystemFacts&, const Listed& each, SystemRows& rows) {
  const Relation& table = *each.relation;
  if (is_table(table) && schema_of(table) != system_schema)
    rows.push_back({schema_text(table), name_text(table), owner_text(table), !table.primary_key.empty()});
}

void list_tablespaces(const SystemFacts&, SystemRows& rows) { rows.emplace_back(); }

void list_types(const SystemFacts&, SystemRows& rows) {
  for (const DescribedType& each : described_types()) {
    const int64_t size = each.name == "name" ? int64_t{name_bytes_max + 1} : int64_t{size_of(each.type)};
    const std::string name(each.name);
    rows.push_back({number(each.oid), name, size, std::string(1, each.category), number(0), number(each.array_oid),
                    name + "in", name + "recv", size < 0 ? "x" : "p", collation_of(each.type)});
    rows.push_back({number(each.array_oid), "_" + name, int64_t{-1}, "A", number(each.oid), number(0), "array_in",
                    "array_recv", "x", collation_of(each.type)});
  }
}

void list_pg_views(const SystemFacts&, const Listed& each, SystemRows& rows) {
  const Relation& view = *each.relation;
  if (view.kind == Relation::Kind::view)
    rows.push_back({schema_text(view), name_text(view), owner_text(view), view.definition});
}

// information_schema

struct NumberFacts {
  Value precision{}, radix{}, scale{};
};

NumberFacts number_facts_of(const Column& column) {
  if (is_integer(column.type))
    return {.precision = int64_t{8} * size_of(column.type), .radix = number(2), .scale = number(0)};
  if (is_float(column.type)) return {.precision = number(column.type == Type::float4 ? 24 : 53), .radix = number(2)};
  if (column.type != Type::numeric) return {};
  if (!column.limit) return {.radix = number(10)};
  return {.precision = int64_t{column.limit->length}, .radix = number(10), .scale = int64_t{column.limit->scale}};
}

Value time_precision_of(const Column& column) {
  if (column.type == Type::date) return number(0);
  if (!is_timestamp(column.type) && column.type != Type::time && column.type != Type::interval) return {};
  return int64_t{column.limit ? column.limit->length : 6};
}

void list_columns(const SystemFacts& facts, const Listed& each, SystemRows& rows) {
  const Relation& relation = *each.relation;
  for (const size_t place : shown_places(relation)) {
    const Column& column = relation.columns[place];
    const NumberFacts digits = number_facts_of(column);
    const Value length = column.type == Type::text && column.limit ? Value(int64_t{column.limit->length}) : Value();
    const uint32_t oid = described_oid(column);
    rows.push_back({facts.database, schema_text(relation), name_text(relation), column.name, number(place + 1),
                    default_text(relation, place), yes_or_no(!column.not_null),
                    is_array(column.type) ? "ARRAY" : format_type(oid, std::nullopt), length, digits.precision,
                    digits.radix, digits.scale, time_precision_of(column), facts.database, type_name_of_oid(oid),
                    std::to_string(place + 1), yes_or_no(relation.kind == Relation::Kind::table)});
  }
}

void list_key_columns(const SystemFacts& facts, const Listed& each, SystemRows& rows) {
  const Relation& table = *each.relation;
  for (size_t i = 0; i < table.primary_key.size(); ++i)
    rows.push_back({facts.database, schema_text(table), key_name(table), facts.database, schema_text(table),
                    name_text(table), table.columns[table.primary_key[i]].name, number(i + 1)});
}

void list_schemata(const SystemFacts& facts, SystemRows& rows) {
  for (const auto& [name, owner] : schemas_with_owners(facts)) rows.push_back({facts.database, name, owner});
}

void list_table_constraints(const SystemFacts& facts, const Listed& each, SystemRows& rows) {
  const Relation& table = *each.relation;
  if (!table.primary_key.empty())
    rows.push_back({facts.database, schema_text(table), key_name(table), facts.database, schema_text(table),
                    name_text(table), "PRIMARY KEY"});
}

void list_tables(const SystemFacts& facts, const Listed& each, SystemRows& rows) {
  const Relation& relation = *each.relation;
  const char* kind = is_materialized(relation) ? "MATERIALIZED VIEW" : "VIEW";
  rows.push_back({facts.database, schema_text(relation), name_text(relation), is_table(relation) ? "BASE TABLE" : kind,
                  yes_or_no(relation.kind == Relation::Kind::table)});
}

void list_views(const SystemFacts& facts, const Listed& each, SystemRows& rows) {
  const Relation& view = *each.relation;
  if (view.kind == Relation::Kind::view)
    rows.push_back({facts.database, schema_text(view), name_text(view), view.definition});
}

constexpr std::string_view key_usage_columns =
    "constraint_catalog constraint_schema constraint_name table_catalog table_schema table_name column_name "
    "ordinal_position:int4 position_in_unique_constraint:int4=";

constexpr SystemDefinition all_definitions[] = {
    {.name = "asterism_views",
     .columns = "name kind state problem flow:int8 node rows:int8 errors:int8 late_rows:int8 records:int8 lag:int8 "
                "unsent_records:int8 disk_bytes:int8 watermark:timestamptz held_by | oid:oid",
     .list_once = list_statuses},
    {.name = "asterism_class_names", .columns = "parts:_text oid:oid", .list_relation = list_class_names},
    {.name = "pg_am", .columns = "oid:oid amname amtype", .list_once = list_access_methods},
    {.name = "pg_attrdef", .columns = "oid:oid adrelid:oid adnum:int2 adbin", .list_relation = list_defaults},
    {.name = "pg_attribute",
     .columns = "attrelid:oid attname atttypid:oid attstattarget:int4=-1 attlen:int2 attnum:int2 attndims:int4 "
                "atttypmod:int4 attstorage attcompression='' attnotnull:bool atthasdef:bool atthasmissing:bool=f "
                "attidentity='' attgenerated='' attisdropped:bool=f attislocal:bool=t attinhcount:int4=0 "
                "attcollation:oid attacl:_text= attoptions:_text= attfdwoptions:_text=",
     .list_relation = list_attributes,
     .oid = 1249},
    {.name = "pg_class",
     .columns =
         "oid:oid relname relnamespace:oid reltype:oid=0 reloftype:oid=0 relowner:oid relam:oid "
         "relfilenode:oid=0 reltablespace:oid=0 relpages:int4=0 reltuples:float4=-1 relallvisible:int4=0 "
         "reltoastrelid:oid=0 relhasindex:bool relisshared:bool=f relpersistence=p relkind relnatts:int2 "
         "relchecks:int2=0 relhasrules:bool relhastriggers:bool=f relhassubclass:bool=f relrowsecurity:bool=f "
         "relforcerowsecurity:bool=f relispopulated:bool=t relreplident=d relispartition:bool=f relacl:_text= "
         "reloptions:_text= relpartbound= | _definition _is_visible:bool _printed _may_read:bool _may_write:bool",
     .list_relation = list_classes,
     .oid = pg_class_oid},
    {.name = "pg_collation",
     .columns = "oid:oid collname collnamespace:oid=11 collowner:oid=10 collprovider=c collisdeterministic:bool=t "
                "collencoding:int4=-1 collcollate=C collctype=C colliculocale=",
     .list_once = list_collations},
    {.name = "pg_constraint",
     .columns = "oid:oid conname connamespace:oid contype=p condeferrable:bool=f condeferred:bool=f "
                "convalidated:bool=t conrelid:oid contypid:oid=0 conindid:oid conparentid:oid=0 confrelid:oid=0 "
                "confupdtype='' confdeltype='' confmatchtype='' conislocal:bool=t coninhcount:int4=0 "
                "connoinherit:bool=t conkey:_int2 confkey:_int2= conbin= | _definition",
     .list_relation = list_constraints,
     .oid = 2606},
    {.name = "pg_database",
     .columns = "oid:oid=5 datname datdba:oid=10 encoding:int4=6 datlocprovider=c datistemplate:bool=f "
                "datallowconn:bool=t datconnlimit:int4=-1 dattablespace:oid=1663 datcollate=C datctype=C.UTF-8 "
                "daticulocale= datcollversion= datacl:_text=",
     .list_once = list_databases,
     .oid = 1262},
    {.name = "pg_depend",
     .columns = "classid:oid objid:oid objsubid:int4=0 refclassid:oid refobjid:oid refobjsubid:int4=0 deptype",
     .list_relation = list_dependencies},
    {.name = "pg_get_keywords", .columns = "word catcode=R", .list_once = list_keywords},
    {.name = "pg_index",
     .columns = "indexrelid:oid indrelid:oid indnatts:int2 indnkeyatts:int2 indisunique:bool=t "
                "indnullsnotdistinct:bool=f indisprimary:bool=t indisexclusion:bool=f indimmediate:bool=t "
                "indisclustered:bool=f indisvalid:bool=t indcheckxmin:bool=f indisready:bool=t indislive:bool=t "
                "indisreplident:bool=f indkey:int2vector indcollation:oidvector indclass:oidvector "
                "indoption:int2vector indexprs= indpred= "
                "| _definition _columns:_text",
     .list_relation = list_indexes},
    {.name = "pg_indexes",
     .columns = "schemaname tablename indexname tablespace= indexdef",
     .list_relation = list_pg_indexes},
    {.name = "pg_matviews",
     .columns = "schemaname matviewname matviewowner tablespace= hasindexes:bool=f ispopulated:bool=t definition",
     .list_relation = list_pg_matviews},
    {.name = "pg_namespace",
     .columns = "oid:oid nspname nspowner:oid nspacl:_text=",
     .list_once = list_namespaces,
     .oid = 2615},
    {.name = "pg_rewrite",
     .columns = "oid:oid rulename=_RETURN ev_class:oid ev_type=1 ev_enabled=O is_instead:bool=t",
     .list_relation = list_rules,
     .oid = pg_rewrite_oid},
    {.name = "pg_roles",
     .columns = "rolname oid:oid rolsuper:bool rolinherit:bool=t rolcreaterole:bool=f rolcreatedb:bool=f "
                "rolcanlogin:bool=t rolreplication:bool=f rolconnlimit:int4=-1 rolpassword= rolvaliduntil:timestamptz= "
                "rolbypassrls:bool=f rolconfig:_text=",
     .list_once = list_roles},
    {.name = "pg_settings", .columns = "name setting unit= source=session boot_val=", .list_once = list_settings},
    {.name = "pg_tables",
     .columns = "schemaname tablename tableowner tablespace= hasindexes:bool hasrules:bool=f hastriggers:bool=f "
                "rowsecurity:bool=f",
     .list_relation = list_pg_tables},
    {.name = "pg_tablespace",
     .columns = "oid:oid=1663 spcname=pg_default spcowner:oid=10 spcacl:_text= spcoptions:_text=",
     .list_once = list_tablespaces},
    {.name = "pg_type",
     .columns = "oid:oid typname typnamespace:oid=11 typowner:oid=10 typlen:int2 typtype=b typcategory "
                "typispreferred:bool=f typisdefined:bool=t typdelim=, typrelid:oid=0 typelem:oid typarray:oid typinput "
                "typreceive typstorage typnotnull:bool=f typbasetype:oid=0 typtypmod:int4=-1 typndims:int4=0 "
                "typcollation:oid typdefaultbin= typdefault= typacl:_text=",
     .list_once = list_types,
     .oid = 1247},
    {.name = "pg_user",
     .columns = "usename usesysid:oid usecreatedb:bool=f usesuper:bool userepl:bool=f usebypassrls:bool=f passwd= "
                "valuntil:timestamptz= useconfig:_text=",
     .list_once = list_roles},
    {.name = "pg_views", .columns = "schemaname viewname viewowner definition", .list_relation = list_pg_views},

    {.name = "information_schema.columns",
     .columns = "table_catalog table_schema table_name column_name ordinal_position:int4 column_default is_nullable "
                "data_type character_maximum_length:int4 numeric_precision:int4 numeric_precision_radix:int4 "
                "numeric_scale:int4 datetime_precision:int4 interval_type= character_set_name= collation_name= "
                "domain_schema= domain_name= udt_catalog udt_schema=pg_catalog udt_name dtd_identifier is_identity=NO "
                "identity_generation= is_generated=NEVER generation_expression= is_updatable",
     .list_relation = list_columns},
    {.name = "information_schema.constraint_column_usage",
     .columns = key_usage_columns,
     .list_relation = list_key_columns},
    {.name = "information_schema.key_column_usage", .columns = key_usage_columns, .list_relation = list_key_columns},
    {.name = "information_schema.schemata",
     .columns = "catalog_name schema_name schema_owner",
     .list_once = list_schemata},
    {.name = "information_schema.table_constraints",
     .columns = "constraint_catalog constraint_schema constraint_name table_catalog table_schema table_name "
                "constraint_type is_deferrable=NO initially_deferred=NO enforced=YES",
     .list_relation = list_table_constraints},
    {.name = "information_schema.tables",
     .columns = "table_catalog table_schema table_name table_type is_insertable_into is_typed=NO",
     .list_relation = list_tables},
    {.name = "information_schema.views",
     .columns = "table_catalog table_schema table_name view_definition check_option=NONE is_updatable=NO",
     .list_relation = list_views},

    // What these would list does not exist here. Clients ask all the same.
    {"information_schema.referential_constraints",
     "constraint_catalog constraint_schema constraint_name unique_constraint_catalog unique_constraint_schema "
     "unique_constraint_name match_option update_rule delete_rule"},
    {"information_schema.routines", "specific_name routine_catalog routine_schema routine_name routine_type data_type"},
    {"information_schema.sequences", "sequence_catalog sequence_schema sequence_name data_type"},
    {"pg_auth_members", "roleid:oid member:oid grantor:oid admin_option:bool"},
    {"pg_cast", "oid:oid castsource:oid casttarget:oid castfunc:oid castcontext castmethod"},
    {"pg_conversion", "oid:oid conname connamespace:oid conforencoding:int4 contoencoding:int4 condefault:bool"},
    {"pg_db_role_setting", "setdatabase:oid setrole:oid setconfig:_text"},
    {"pg_default_acl", "oid:oid defaclrole:oid defaclnamespace:oid defaclobjtype defaclacl:_text"},
    {"pg_description", "objoid:oid classoid:oid objsubid:int4 description"},
    {"pg_enum", "oid:oid enumtypid:oid enumsortorder:float4 enumlabel"},
    {"pg_event_trigger", "oid:oid evtname evtevent evtowner:oid evtfoid:oid evtenabled evttags:_text"},
    {"pg_extension", "oid:oid extname extowner:oid extnamespace:oid extrelocatable:bool extversion"},
    {"pg_foreign_data_wrapper", "oid:oid fdwname fdwowner:oid fdwhandler fdwvalidator fdwacl:_text"},
    {"pg_foreign_server", "oid:oid srvname srvowner:oid srvfdw:oid srvtype srvversion srvacl:_text srvoptions:_text"},
    {"pg_foreign_table", "ftrelid:oid ftserver:oid ftoptions:_text"},
    {"pg_inherits", "inhrelid:oid inhparent:oid inhseqno:int4 inhdetachpending:bool"},
    {"pg_language",
     "oid:oid lanname lanowner:oid lanispl:bool lanpltrusted:bool lanplcallfoid:oid lanacl:_text | tableoid:oid"},
    {"pg_largeobject_metadata", "oid:oid lomowner:oid lomacl:_text"},
    {"pg_opclass", "oid:oid opcmethod:oid opcname opcnamespace:oid opcfamily:oid opcintype:oid opcdefault:bool"},
    {"pg_operator", "oid:oid oprname oprnamespace:oid oprkind oprleft:oid oprright:oid oprresult:oid oprcode"},
    {"pg_partitioned_table", "partrelid:oid partstrat partnatts:int2 partdefid:oid partattrs:_int2"},
    {"pg_policy", "oid:oid polname polrelid:oid polcmd polpermissive:bool polroles:_oid polqual polwithcheck"},
    {"pg_proc",
     "oid:oid proname pronamespace:oid proowner:oid prolang:oid prokind prosecdef:bool proisstrict:bool proretset:bool "
     "provolatile proparallel pronargs:int2 prorettype:oid proargtypes:_oid proallargtypes:_oid proargmodes:_text "
     "proargnames:_text prosrc proacl:_text"},
    {"pg_publication",
     "oid:oid pubname pubowner:oid puballtables:bool pubinsert:bool pubupdate:bool pubdelete:bool pubtruncate:bool "
     "pubviaroot:bool"},
    {"pg_publication_namespace", "oid:oid pnpubid:oid pnnspid:oid"},
    {"pg_publication_rel", "oid:oid prpubid:oid prrelid:oid prqual prattrs:_int2"},
    {"pg_range", "rngtypid:oid rngsubtype:oid rngmultitypid:oid"},
    {"pg_sequence",
     "seqrelid:oid seqtypid:oid seqstart:int8 seqincrement:int8 seqmax:int8 seqmin:int8 seqcache:int8 seqcycle:bool"},
    {"pg_shdescription", "objoid:oid classoid:oid description"},
    {"pg_stat_user_tables", "relid:oid schemaname relname n_live_tup:int8"},
    {"pg_statistic_ext",
     "oid:oid stxrelid:oid stxname stxnamespace:oid stxowner:oid stxstattarget:int4 stxkeys:_int2 stxkind:_text"},
    {"pg_subscription", "oid:oid subdbid:oid subname subowner:oid subenabled:bool subpublications:_text"},
    {"pg_trigger",
     "oid:oid tgrelid:oid tgparentid:oid tgname tgfoid:oid tgtype:int2 tgenabled tgisinternal:bool tgconstraint:oid"},
    {"pg_ts_config", "oid:oid cfgname cfgnamespace:oid cfgowner:oid cfgparser:oid"},
    {"pg_user_mappings", "umid:oid srvid:oid srvname umuser:oid usename umoptions:_text"},
};

}  // namespace

std::span<const SystemDefinition> system_definitions() { return all_definitions; }

}  // namespace asterism::streams::session
