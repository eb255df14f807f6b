// Views in the section "schema": their commands, and their tables.
#include "services/tables/schema/schema.pb.h"
#include "services/tables/schema/view_rules.h"

namespace asterism::tables {

void to_proto(const View& view, pb::View& out) {
  out.set_name(view.name);
  out.set_id(view.id);
  out.set_number(view.number);
  out.mutable_partition_key()->Assign(view.partition_key.begin(), view.partition_key.end());
  out.mutable_clustering_key()->Assign(view.clustering_key.begin(), view.clustering_key.end());
  out.mutable_descending()->Assign(view.descending.begin(), view.descending.end());
  out.mutable_selected()->Assign(view.selected.begin(), view.selected.end());
  for (const ViewFilter& filter : view.filters) {
    pb::View::Filter& added = *out.add_filters();
    added.set_column(filter.column);
    added.set_op(static_cast<uint32_t>(filter.op));
    added.mutable_values()->Assign(filter.values.begin(), filter.values.end());
  }
  out.mutable_options()->insert(view.options.begin(), view.options.end());
}

View from_proto(const pb::View& in) {
  const auto all = [](const auto& strings) { return std::vector<std::string>(strings.begin(), strings.end()); };
  View view{.name = in.name(),
            .id = in.id(),
            .number = in.number(),
            .partition_key = all(in.partition_key()),
            .clustering_key = all(in.clustering_key()),
            .descending = all(in.descending()),
            .selected = all(in.selected()),
            .filters = {},
            .options = {}};
  for (const pb::View::Filter& filter : in.filters()) {
    const auto op = static_cast<ViewFilter::Op>(filter.op());
    view.filters.push_back({.column = filter.column(), .op = op, .values = all(filter.values())});
  }
  for (const auto& [name, value] : in.options()) view.options[name] = value;
  return view;
}

Bytes Schema::change_view(ViewChange change, const Table& base, const View& view) {
  pb::SchemaCommand command;
  pb::SchemaCommand::ChangeView& out = *command.mutable_change_view();
  out.set_change(static_cast<uint32_t>(change));
  out.set_keyspace(base.keyspace);
  out.set_table(base.name);
  to_proto(view, *out.mutable_view());
  return command.SerializeAsString();
}

TablePtr Schema::view(std::string_view keyspace_name, const std::string& name) const {
  const Keyspace* found = keyspace(keyspace_name);
  return found != nullptr && found->views.contains(name) ? found->views.at(name) : nullptr;
}

Status Schema::change_view_now(ViewChange change, const TablePtr& base, View view) {
  if (!base) return fail(ErrorCode::not_found, "The base table of view '{}' doesn't exist", view.name);
  Table changed = *base;
  const auto old = std::ranges::find(changed.views, view.name, &View::name);
  if (change == ViewChange::create) {
    changed.views.push_back(std::move(view));
    TRY_STATUS(check_views(changed));
    changed.views.back().number = next_table_++;
  } else if (old == changed.views.end()) {
    return fail(ErrorCode::not_found, "Materialized view '{}.{}' doesn't exist", base->keyspace, view.name);
  } else if (change == ViewChange::alter) {
    for (const auto& [option, value] : view.options) old->options[option] = value;
  } else {
    changed.views.erase(old);
  }
  remove_views(*base);
  put(std::make_shared<const Table>(std::move(changed)));
  return {};
}

Status Schema::check_views(const Table& base) const {
  if (base.views.size() > max_views_of_table)
    return fail(ErrorCode::invalid_argument, "Table {} cannot have more than {} views", base.name, max_views_of_table);
  for (const View& each : base.views) {
    const TablePtr other = view(base.keyspace, each.name);
    const bool is_taken = table(base.keyspace, each.name) || (other && other->base != base.name) ||
                          each.name == base.name || std::ranges::count(base.views, each.name, &View::name) > 1;
    if (is_taken) return fail(ErrorCode::already_exists, "A table or view named '{}' already exists", each.name);
    TRY_STATUS(check_view(base, each));
  }
  return {};
}

void Schema::put_views(const Table& base, Keyspace& keyspace) {
  for (const View& each : base.views) {
    keyspace.views[each.name] = std::make_shared<const Table>(table_of_view(base, each));
    by_number_[each.number] = {.table = keyspace.views[each.name], .keyspace = &keyspace};
  }
}

void Schema::remove_views(const Table& base) {
  for (const View& each : base.views) {
    keyspaces_.at(base.keyspace).views.erase(each.name);
    by_number_.erase(each.number);
  }
}

}  // namespace asterism::tables
