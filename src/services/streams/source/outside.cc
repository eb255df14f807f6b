#include "services/streams/source/outside.h"

#include <fmt/ranges.h>

#include "engine/base/contains.h"
#include "engine/base/retry.h"
#include "front/feeds/listing.h"
#include "front/service/neighbours.h"
#include "services/streams/catalog/loops.h"
#include "services/streams/source/change_rows.h"
#include "services/streams/sql/origins.h"
#include "services/streams/types/array.h"

namespace asterism::streams {

namespace {

constexpr std::string_view node_columns = "name:text host:text datacenter:text rack:text is_up:bool",
                           group_columns = "id:int8 scope:text number:int4 leader:text replicas:text is_moving:bool";

std::unique_ptr<FeedSource> list_nodes(const Member& member, const std::vector<std::string>& columns) {
  auto listing = std::make_unique<Listing>(node_columns, columns);
  for (const auto& [id, node] : member.cluster.nodes())
    listing->add({node.name, node.host, node.place.datacenter, node.place.rack, member.liveness.up(id) ? "t" : "f"});
  return listing;
}

std::unique_ptr<FeedSource> list_groups(const Member& member, const std::vector<std::string>& columns) {
  auto listing = std::make_unique<Listing>(group_columns, columns);
  for (const auto& [id, group] : member.cluster.groups().all()) {
    std::vector<std::string> replicas;
    for (const NodeId node : group.replicas) replicas.push_back(member.cluster.name_of(node));
    const NodeInfo* leader = member.cluster.node(group.leader);
    listing->add({std::to_string(id.value), group.scope, std::to_string(group.number),
                  leader != nullptr ? std::optional(leader->name) : std::nullopt,
                  fmt::format("{}", fmt::join(replicas, ",")), group.moving() ? "t" : "f"});
  }
  return listing;
}

Result<Feeds*> usable_feeds(const ServiceContext& context, proto::Outside::Service service) {
  if (Feeds* feeds = feeds_of(context, service)) return feeds;
  return fail(ErrorCode::unsupported, "this program was built without the service of those rows");
}

/// An array is a text unless its column is declared, because it may have several dimensions.
Type type_in_sql(const FeedShape::Column& column) {
  const Type type = type_of_outside_name(column.type).value_or(Type::text);
  return is_array(type) ? Type::text : type;
}

/// Reading its text raises no error.
bool loses_detail(Type theirs, Type ours) {
  if (is_array(theirs) && is_array(ours)) return loses_detail(element_of(theirs), element_of(ours));
  if (ours == Type::date) return is_timestamp(theirs);
  return ours == Type::float4 && (theirs == Type::float8 || theirs == Type::numeric);
}

/// Whether a column here reads the texts that its source prints, once that has another type.
bool reads_new_type(Type theirs, Type ours) {
  const auto is_number = [](Type type) { return is_integer(type) || is_float(type) || type == Type::numeric; };
  if (is_integer(ours)) return is_integer(theirs);
  if (is_number(ours)) return is_number(theirs);
  if (is_timestamp(ours)) return is_timestamp(theirs) || theirs == Type::date;
  return theirs == ours || ours == Type::text || is_array(ours);
}

/// Otherwise values that are equal here may differ there.
bool compares_alike(const FeedShape::Column& theirs, const Column& ours) {
  const std::optional<Type> type = type_named(theirs.type);
  if (!type || is_array(*type) || ours.limit || theirs.type == "oid" || theirs.type == "json") return false;
  return *type == ours.type || (is_integer(*type) && is_integer(ours.type));
}

/// None where the values are here what they are there.
std::optional<ColumnOrigin> origin_in(const FeedShape::Column& theirs, const Relation& table, const Column& ours) {
  ColumnOrigin origin{.column = table.name + "." + ours.name, .type = theirs.type};
  if (element_of(ours.type) != Type::text) {
    const std::optional<Type> type = type_named(theirs.type);
    const bool is_same = type == ours.type && !theirs.type.ends_with("json");
    const bool is_exact = type && is_integer(*type) && (is_integer(ours.type) || ours.type == Type::numeric);
    return is_same || is_exact ? std::nullopt : std::optional(origin);
  }
  const bool is_text_of_array = theirs.type.starts_with('_') && !is_array(ours.type);
  origin.is_string = theirs.is_string && !is_text_of_array;
  origin.keeps_equality = theirs.keeps_equality;
  origin.keeps_order = theirs.keeps_order && !is_text_of_array;
  const bool is_plain_text = origin.is_string && origin.keeps_equality && origin.keeps_order;
  if (is_plain_text && !theirs.type.ends_with("bpchar")) return std::nullopt;
  return origin;
}

}  // namespace

Feeds* feeds_of(const ServiceContext& context, proto::Outside::Service service) {
  const Neighbours& all = context.neighbours;
  // By proto::Outside::Service.
  Feeds* const feeds[] = {all.table_feeds, all.key_feeds, all.database_feeds, all.queue_feeds, all.topic_feeds};
  return std::cmp_less(static_cast<uint32_t>(service), std::size(feeds)) ? feeds[service] : nullptr;
}

ChangeLogs* change_logs_of(const ServiceContext& context) {
  return dynamic_cast<ChangeLogs*>(context.neighbours.database_feeds);
}

Feeds::AllKnown cluster_lists() {
  static const auto lists = std::make_shared<const std::vector<Feeds::Known>>(
      std::vector{Listing::known_as("asterism_nodes", node_columns)->at(0),
                  Listing::known_as("asterism_groups", group_columns)->at(0)});
  return lists;
}

Task<Result<std::unique_ptr<FeedSource>>> open_outside(const ServiceContext& context, const proto::Outside& outside,
                                                       std::string user, std::vector<std::string> columns) {
  if (outside.service() == proto::Outside::CLUSTER)
    co_return (outside.name() == "asterism_nodes" ? list_nodes : list_groups)(context.member, columns);
  CO_TRY(Feeds * feeds, usable_feeds(context, outside.service()));
  co_return co_await feeds->open({.user = std::move(user), .place = outside.place(), .name = outside.name()},
                                 std::move(columns));
}

Task<Result<std::unique_ptr<LoggedTable>>> open_logged(ChangeLogs& logs, const Entry& source, std::string user,
                                                       std::vector<std::string> columns) {
  const proto::Outside& outside = source.definition.source().outside();
  return logs.open_table({.user = std::move(user), .place = outside.place(), .name = outside.name()},
                         std::move(columns),
                         source.reads_changes() ? LoggedTable::Use::changes : LoggedTable::Use::rows);
}

Task<Result<std::unique_ptr<FeedSink>>> open_outside_sink(const ServiceContext& context, const proto::Definition& view,
                                                          uint64_t writer) {
  const proto::Sink& sink = view.sink();
  CO_TRY(Feeds * feeds, usable_feeds(context, sink.outside().service()));
  FeedSink::Target target{
      .name = {.user = view.owner(), .place = sink.outside().place(), .name = sink.outside().name()},
      .writer = writer != 0 ? writer : sink.writer()};
  for (const proto::Column& column : view.columns()) target.columns.push_back(column.name());
  for (const uint32_t column : sink.key()) target.key.push_back(target.columns[column]);
  for (const uint32_t column : sink.text_columns()) {
    // A json keeps the text, and PostgreSQL assigns it to a jsonb.
    const auto type = static_cast<Type>(view.columns(static_cast<int>(column)).type());
    const std::string_view element = element_of(type) == Type::jsonb ? "jsonb" : "json";
    target.text_types[target.columns[column]] = fmt::format("{}{}", element, is_array(type) ? "[]" : "");
  }
  co_return co_await feeds->open_sink(std::move(target));
}

Task<SqlStatus> check_no_loop_now(const ServiceContext& context, const Schema& schema, const Entry& view) {
  for (TableNames names;;) {
    CO_TRY_STATUS(check_no_loop(schema, *view.relation, view.definition.sink(), names));
    if (names.unknown.empty()) co_return SqlStatus();
    const std::set<TableNames::Name> wanted = std::exchange(names.unknown, {});
    for (const TableNames::Name& name : wanted) {
      CO_TRY(Feeds * feeds, usable_feeds(context, proto::Outside::DATABASES));
      const auto table = co_await feeds->open({.user = name.user, .place = name.database, .name = name.table}, {});
      if (!table && may_pass(table.error())) co_return std::unexpected(SqlError(table.error()));
      // No rows pass through a table that its user cannot open.
      names.known[name] = table ? (*table)->shape().tables : std::vector<std::string>();
    }
  }
}

Task<Result<SinkFit>> fit_outside_sink(const ServiceContext& context, const Entry& view) {
  const proto::Sink& sink = view.definition.sink();
  if (sink.outside().service() != proto::Outside::DATABASES) co_return SinkFit();
  CO_TRY(const auto table, co_await open_outside(context, sink.outside(), view.relation->owner, {}));
  co_return fit_database_sink(*view.relation, sink, table->shape());
}

Origins origins_in(const FeedShape& shape, const Relation& table) {
  Origins origins;
  for (uint32_t place = 0; place < table.columns.size(); ++place) {
    const FeedShape::Column* theirs = shape.column(table.columns[place].name);
    if (theirs == nullptr) continue;
    const auto declared = table.origins.find(place);
    if (declared != table.origins.end() && declared->second.type == theirs->type && !theirs->is_string)
      origins.insert(*declared);
    else if (std::optional<ColumnOrigin> origin = origin_in(*theirs, table, table.columns[place]))
      origins[place] = std::move(*origin);
  }
  return origins;
}

std::string changed_types(const FeedShape& shape, const Relation& table, const std::vector<bool>& needed) {
  if (!table.knows_origins) return {};
  for (auto [place, origin] : origins_in(shape, table)) {
    const auto declared = table.origins.find(place);
    // The table may have been renamed.
    if (declared != table.origins.end()) origin.column = declared->second.column;
    if (place >= needed.size() || !needed[place] || (declared != table.origins.end() && declared->second == origin))
      continue;
    return fmt::format(
        "column {} has changed its type or collation in its source, where it is {}, so its values or "
        "their comparisons may differ here; create the table again",
        origin.column, origin.type);
  }
  return {};
}

SqlStatus check_comparisons(const Schema& schema, const Relation& view, const std::map<RelationId, Origins>& origins) {
  const auto origins_of = [&](RelationId id) {
    return origins.contains(id) ? origins.at(id) : schema.find(id)->relation->origins;
  };
  return sql::trace_origins(*view.plan, {}, origins_of).comparisons;
}

SqlStatus take_shape(const FeedShape& shape, Relation& table) {
  const bool takes_all = table.columns.empty();
  for (const Column& column : table.columns) {
    const FeedShape::Column* theirs = shape.column(column.name);
    if (theirs != nullptr && theirs->is_hidden)
      return sql_error(sqlstate::duplicate_column, "column name \"{}\" conflicts with a system column name",
                       column.name);
    if (theirs == nullptr && !shape.is_open)
      return sql_error(sqlstate::undefined_column, "the source of \"{}\" has no column \"{}\"", table.name,
                       column.name);
  }
  for (const FeedShape::Column& column : shape.columns)
    if (takes_all || column.is_hidden)
      table.columns.push_back({.name = column.name, .type = type_in_sql(column), .is_hidden = column.is_hidden});
  table.origins = origins_in(shape, table);
  table.knows_origins = true;
  for (auto& [place, origin] : table.origins) {
    // Whoever declares text for a type that the dialect has, asks for the comparisons of text.
    const bool is_wanted_as_text = type_in_sql(*shape.column(table.columns[place].name)) != Type::text;
    if (is_wanted_as_text) origin = {.column = origin.column, .type = origin.type};
  }
  for (const std::string& name : shape.key) {
    const auto ours = std::ranges::find(table.columns, name, &Column::name);
    const FeedShape::Column* theirs = shape.column(name);
    if (ours == table.columns.end() || theirs == nullptr || !compares_alike(*theirs, *ours)) break;
    table.lookup_key.push_back(static_cast<uint32_t>(ours - table.columns.begin()));
  }
  return {};
}

Status check_shape(const FeedShape& shape, const Entry& source, const std::vector<bool>& needed) {
  const Relation& table = *source.relation;
  for (size_t place = 0; place < needed.size() && !shape.is_open; ++place) {
    const Column& ours = table.columns[place];
    if (ours.is_hidden && source.reads_changes()) continue;
    const FeedShape::Column* theirs = shape.column(ours.name);
    if (needed[place] && theirs == nullptr)
      return fail(ErrorCode::invalid_argument, "the source of {} no longer has the column {}", table.name, ours.name);
    if (needed[place] && table.options.empty() && type_in_sql(*theirs) != ours.type)
      return fail(ErrorCode::invalid_argument, "the column {} of {} has another type now", ours.name, table.name);
    if (needed[place] && loses_detail(type_in_sql(*theirs), ours.type))
      return fail(ErrorCode::invalid_argument, "the column {} of {} is {} in its source, which {} would cut off",
                  ours.name, table.name, theirs->type, name_of(ours.type));
    const auto declared = table.origins.find(static_cast<uint32_t>(place));
    const bool is_retyped = needed[place] && source.reads_log() && table.knows_origins &&
                            (declared == table.origins.end() || declared->second.type != theirs->type);
    if (is_retyped && !reads_new_type(type_in_sql(*theirs), ours.type))
      return fail(ErrorCode::invalid_argument, "the column {} of {} is {} in its source now, which {} cannot hold",
                  ours.name, table.name, theirs->type, name_of(ours.type));
  }
  return {};
}

std::vector<std::string> columns_to_read(const Relation& source, const std::vector<bool>& needed) {
  std::vector<std::string> names;
  const bool needs_all = needs_whole_changes(source, needed);
  for (uint32_t place = 0; place < needed.size(); ++place)
    if (needed[place] || needs_all || contains(source.lookup_key, place)) names.push_back(source.columns[place].name);
  return names;
}

}  // namespace asterism::streams
