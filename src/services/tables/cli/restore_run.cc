#include "services/tables/cli/restore_run.h"

#include <algorithm>
#include <boost/json.hpp>
#include <charconv>
#include <ranges>

#include "engine/base/retry.h"
#include "front/command/output.h"
#include "front/command/progress_bar.h"
#include "front/shards/shard_service.h"
#include "services/tables/cli/restore_types.h"
#include "services/tables/replica/replica.h"

namespace asterism {

using tables::hints_table;
using tables::Keyspace;
using tables::MutationView;
using tables::Schema;
using tables::TablePtr;

namespace {

constexpr Duration schema_limit = 30s, write_limit = 12s, give_up_after = 60s;
constexpr Duration backoff_least = 20ms, backoff_most = 1s;
constexpr size_t bundle_bytes = 256 << 10;

std::string words_of(const std::vector<std::string>& names) { return fmt::format("{}", fmt::join(names, " and ")); }

/// A node that was started anew has another secret, which the next attempt reads.
bool may_succeed_later(const Error& error) { return may_pass(error) || error.code == ErrorCode::unauthorized; }

}  // namespace

RestoreRun::RestoreRun(RealCore& core, const RestoreOptions& options)
    : core_(core),
      options_(options),
      permits_(options.concurrency),
      bar_(!options.json),
      deliveries_(core.executor()),
      tasks_(core.executor()) {}

void RestoreRun::note(const std::string& words) {
  if (options_.json) return;
  bar_.clear();
  (void)write_descriptor(2, words + "\n");
}

Task<Status> RestoreRun::run(std::vector<std::unique_ptr<SavedNode>> parts, std::function<Task<Status>()> may_write) {
  may_write_ = std::move(may_write);
  folders_ = std::move(parts);
  is_backup_ = true;
  const Status restored = co_await run();
  tasks_.cancel();
  bar_.clear();
  co_return restored;
}

Task<Status> RestoreRun::check(std::vector<std::unique_ptr<SavedNode>> parts) {
  folders_ = std::move(parts);
  is_backup_ = true;
  CO_TRY(nodes_, BackupNodes::open(core_, options_.data));
  CO_TRY_STATUS(co_await target_.read(*nodes_));
  for (const std::string& name : chosen_keyspaces())
    if (!target_.schema->keyspace(name)) CO_TRY_STATUS(keyspace_to_make(name));
  CO_TRY_STATUS(choose_tables());
  CO_TRY_STATUS(types_to_make());
  co_return Status{};
}

Task<Status> RestoreRun::run() {
  CO_TRY(nodes_, BackupNodes::open(core_, options_.data));
  tasks_.spawn(show_regularly());
  if (!is_backup_) {
    CO_TRY_STATUS(co_await open_folders());
    CO_TRY_STATUS(check_folders());
  }
  CO_TRY_STATUS(choose_tables());
  doing_ = "looking at the cluster";
  CO_TRY_STATUS(co_await target_.read(*nodes_));
  if (!is_backup_ && !options_.merges && !options_.schema_only) CO_TRY_STATUS(check_tables_are_missing());
  CO_TRY_STATUS(co_await may_write_());
  CO_TRY_STATUS(co_await make_missing());
  begun_ = latest_answer_ = core_.executor().now();
  if (options_.schema_only) co_return Status{};
  CO_TRY_STATUS(map_tables());
  Status written = co_await write_tables();
  if (written) written = co_await write_hints();
  co_await deliveries_.join();
  bar_.clear();
  if (failure_) co_return fail(*failure_);
  co_return written;
}

// Folders.

Task<Status> RestoreRun::open_folders() {
  for (const std::string& path : options_.folders) {
    doing_ = "checking " + path;
    CO_TRY(auto folder, co_await SnapshotFolder::open(core_, path));
    folders_.push_back(std::move(folder));
  }
  co_return Status{};
}

Status RestoreRun::check_folders() const {
  const SnapshotManifest& first = folders_.front()->manifest();
  std::vector<std::string> there, missing;
  for (const auto& folder : folders_) {
    const SnapshotManifest& each = folder->manifest();
    if (each.id != first.id)
      return fail(ErrorCode::invalid_argument,
                  "{} is of snapshot {}, and {} of snapshot {}: restore one after the other", folders_.front()->path(),
                  first.name, folder->path(), each.name);
    if (std::ranges::find(there, each.node) != there.end())
      return fail(ErrorCode::invalid_argument, "{} is of {}, of which there is another folder", folder->path(),
                  each.node);
    there.push_back(each.node);
  }
  for (const std::string& node : first.nodes)
    if (std::ranges::find(there, node) == there.end()) missing.push_back(node);
  if (!missing.empty() && !options_.json)
    (void)write_descriptor(
        2, fmt::format("asterism: snapshot {} is of {} too, whose folders are not given: data that only "
                       "they had is not restored\n",
                       printable(first.name), printable(words_of(missing))));
  return {};
}

Status RestoreRun::choose_tables() {
  std::vector<std::string> known;
  for (const auto& folder : folders_)
    for (const auto& [keyspace_name, keyspace] : folder->schema().keyspaces())
      for (const auto& [name, table] : keyspace.tables) {
        const TableName each{keyspace_name, name};
        known.push_back(keyspace_name + "." + name);
        const bool wanted = (options_.keyspace.empty() || options_.keyspace == keyspace_name) &&
                            (options_.table.empty() || options_.table == name);
        if (wanted && std::ranges::find(tables_, each) == tables_.end()) tables_.push_back(each);
      }
  for (const auto& folder : folders_) {
    const TablePtr view = folder->schema().view(options_.keyspace, options_.table);
    if (view == nullptr || !tables_.empty()) continue;
    return fail(ErrorCode::invalid_argument, "{0}.{1} is a view: it is restored with its table, {0}.{2}",
                view->keyspace, view->name, view->base);
  }
  std::ranges::sort(tables_);
  std::ranges::sort(known);
  known.erase(std::ranges::unique(known).begin(), known.end());
  if (!tables_.empty() || is_backup_) return {};
  return fail(ErrorCode::not_found, "the snapshot has no such table: it has {}",
              known.empty() ? "none" : fmt::format("{}", fmt::join(known, ", ")));
}

/// Also those without tables.
std::set<std::string> RestoreRun::chosen_keyspaces() const {
  std::set<std::string> names;
  for (const auto& folder : folders_)
    for (const auto& [name, keyspace] : folder->schema().keyspaces())
      if (options_.keyspace.empty() || options_.keyspace == name) names.insert(name);
  return names;
}

/// As the folder has it that knew most.
TablePtr RestoreRun::saved_table(const TableName& name) const {
  TablePtr best;
  uint64_t applied = 0;
  for (const auto& folder : folders_) {
    TablePtr found = folder->schema().table(name.first, name.second);
    if (!found || (best && folder->manifest().applied <= applied)) continue;
    best = std::move(found);
    applied = folder->manifest().applied;
  }
  return best;
}

// The cluster's schema.

/// From the folder with the newest schema.
const Keyspace& RestoreRun::saved_keyspace(const std::string& name) const {
  const SavedNode* best = nullptr;
  for (const auto& folder : folders_)
    if (folder->schema().keyspace(name) && (!best || folder->manifest().applied > best->manifest().applied))
      best = folder.get();
  ASSERT(best != nullptr);
  return *best->schema().keyspace(name);
}

/// With --table only the types of that table count.
Result<std::vector<tables::TypeDefinition>> RestoreRun::types_to_make() const {
  std::vector<tables::TypeDefinition> all;
  for (const std::string& keyspace : chosen_keyspaces()) {
    std::vector<TablePtr> tables;
    for (const TableName& name : tables_)
      if (name.first == keyspace) tables.push_back(saved_table(name));
    tables::UserTypes wanted;
    if (options_.table.empty()) wanted = saved_keyspace(keyspace).types;
    TRY(const auto missing, missing_types(std::move(wanted), tables, target_.schema->types(keyspace)));
    all.insert(all.end(), missing.begin(), missing.end());
  }
  return all;
}

Result<Keyspace> RestoreRun::keyspace_to_make(const std::string& name) const {
  Keyspace made = saved_keyspace(name);
  made.tables.clear();
  if (options_.replicas > 0) {
    made.replication = {{"class", "NetworkTopologyStrategy"},
                        {"replication_factor", std::to_string(options_.replicas)}};
    return made;
  }
  if (made.replication["class"] != "NetworkTopologyStrategy") return made;
  bool any = false;
  std::string wanted;
  for (const auto& [datacenter, count] : made.replication) {
    if (datacenter == "class") continue;
    any |= target_.datacenters.contains(datacenter);
    wanted += (wanted.empty() ? "" : ", ") + datacenter;
  }
  if (any) return made;
  return fail(ErrorCode::invalid_argument,
              "keyspace {} had its replicas in {}, and this cluster has {}: say --replicas N for as many in each", name,
              wanted, fmt::join(std::views::keys(target_.datacenters), ", "));
}

Task<Status> RestoreRun::create(Bytes command, const std::string& what) {
  auto done = co_await nodes_->post_to_any("/restore/create", std::move(command), schema_limit);
  if (!done) co_return fail(done.error().code, "{} cannot be made: {}", what, done.error().message);
  note(what + " is made");
  co_return Status{};
}

/// A cluster with fewer nodes or datacenters could never acknowledge a row otherwise.
void RestoreRun::fit_replication(Keyspace& keyspace) {
  int64_t all_nodes = 0;
  for (const auto& [datacenter, nodes] : target_.datacenters) all_nodes += nodes;
  for (const auto& [key, value] : tables::Replication(keyspace.replication)) {
    if (key == "class") continue;
    const bool is_datacenter = key != "replication_factor";
    const int64_t nodes = !is_datacenter                      ? all_nodes
                          : target_.datacenters.contains(key) ? target_.datacenters.at(key)
                                                              : 0;
    int64_t wanted = 0;
    std::from_chars(value.data(), value.data() + value.size(), wanted);
    if (wanted <= nodes) continue;
    notes_.push_back(fmt::format("keyspace {} gets a replication factor of {} instead of {}{}", keyspace.name, nodes,
                                 wanted, is_datacenter ? " in " + key : ""));
    if (nodes == 0)
      keyspace.replication.erase(key);
    else
      keyspace.replication[key] = std::to_string(nodes);
  }
}

Task<Status> RestoreRun::make_keyspace(std::string name) {
  if (target_.schema->keyspace(name)) co_return Status{};
  CO_TRY(Keyspace keyspace, keyspace_to_make(name));
  if (is_backup_ && options_.replicas == 0) fit_replication(keyspace);
  CO_TRY_STATUS(co_await create(Schema::create_keyspace(keyspace), "keyspace " + name));
  ++keyspaces_made_;
  co_return co_await target_.read(*nodes_);
}

TablePtr RestoreRun::target_table(const TableName& name) const {
  return target_.schema->table(name.first, options_.new_table.empty() ? name.second : options_.new_table);
}

/// Even a table that looks empty may have tombstones, which hide the saved rows.
Status RestoreRun::check_tables_are_missing() const {
  for (const TableName& name : tables_)
    if (const TablePtr table = target_table(name))
      return fail(ErrorCode::already_exists,
                  "the cluster already has the table {}.{}, whose later writes and deletions would hide the snapshot's "
                  "rows. To go back to the snapshot, TRUNCATE the table and give --merge; to keep those changes, only "
                  "give --merge",
                  table->keyspace, table->name);
  return {};
}

tables::Table RestoreRun::table_to_make(const TableName& name) {
  tables::Table table = *saved_table(name);
  if (options_.new_table.empty() || options_.new_table == table.name) return table;
  table.name = options_.new_table;
  // The bytes with the UUID's version and variant stay.
  for (const size_t place : {0, 1, 2, 3, 4, 5, 10, 11, 12, 13, 14, 15})
    table.id.at(place) = static_cast<char>(core_.random().next());
  if (!table.indexes.empty() || !table.views.empty())
    notes_.push_back(fmt::format("{}.{} lacks the indexes and views of {}, since their names cannot be used twice",
                                 table.keyspace, table.name, name.second));
  table.indexes.clear();
  table.views.clear();
  return table;
}

Task<Status> RestoreRun::make_missing() {
  CO_TRY(const auto types, types_to_make());
  if (is_backup_)
    for (const std::string& name : chosen_keyspaces()) CO_TRY_STATUS(co_await make_keyspace(name));
  for (const tables::TypeDefinition& type : types) {
    CO_TRY_STATUS(co_await make_keyspace(type.keyspace));
    CO_TRY_STATUS(co_await create(Schema::create_type(type), printable("type " + type.keyspace + "." + type.name)));
  }
  bool made = false;
  for (const TableName& name : tables_) {
    if (target_table(name)) continue;
    made = true;
    CO_TRY_STATUS(co_await make_keyspace(name.first));
    const tables::Table table = table_to_make(name);
    CO_TRY_STATUS(co_await create(Schema::create_table(table), "table " + name.first + "." + table.name));
    for (const auto& index : table.indexes) note(fmt::format("index {}.{} is made", name.first, index.name));
    for (const auto& view : table.views) note(fmt::format("view {}.{} is made", name.first, view.name));
    ++tables_made_;
  }
  if (made) CO_TRY_STATUS(co_await target_.read(*nodes_));
  co_return Status{};
}

/// Every folder has numbers and columns of its own, because a table may have changed between two nodes' copies.
Status RestoreRun::map_tables() {
  for (const TableName& name : tables_) {
    const TablePtr to = target_table(name);
    if (!to) return fail(ErrorCode::not_found, "{}.{} was dropped meanwhile", name.first, name.second);
    for (const auto& folder : folders_) {
      const TablePtr saved = folder->schema().table(name.first, name.second);
      if (!saved) continue;
      TRY(ColumnMap map, ColumnMap::make(*saved, *to));
      maps_.insert_or_assign({folder.get(), saved->number}, std::pair(to->number, std::move(map)));
    }
  }
  return {};
}

// Rows.

Task<Status> RestoreRun::write_tables() {
  for (const TableName& name : tables_) {
    doing_ = name.first + "." + name.second;
    const TablePtr to = target_table(name);
    std::vector<RestoreSource> sources;
    for (const auto& folder : folders_)
      if (const TablePtr saved = folder->schema().table(name.first, name.second))
        sources.push_back(
            {folder->path(), folder->rows(saved->number), maps_.at({folder.get(), saved->number}).second});
    reader_.emplace(std::move(sources), to->number);
    MutationBundle bundle;
    for (bool more = true; more && !failure_;) {
      CO_TRY(more, reader_->fill(bundle, bundle_bytes));
      if (bundle.bytes() > 0) CO_TRY_STATUS(co_await send(bundle.take()));
    }
    rows_ += reader_->rows();
    reader_.reset();
    ++tables_done_;
  }
  co_return Status{};
}

/// A hint may be the only copy of a write at ANY.
Task<Status> RestoreRun::write_hints() {
  doing_ = "hints";
  for (const auto& folder : folders_) {
    const std::unique_ptr<SavedRows> hints = folder->rows(hints_table);
    MutationBundle bundle;
    for (; hints->valid() && !failure_; hints->next()) {
      if (Status added = add_hint(*folder, hints->value(), bundle); !added)
        co_return fail(added.error().code, "{}: {}", folder->path(), added.error().message);
      if (bundle.bytes() >= bundle_bytes) CO_TRY_STATUS(co_await send(bundle.take()));
    }
    if (Status status = hints->status(); !status)
      co_return fail(status.error().code, "{}: {}", folder->path(), status.error().message);
    if (bundle.bytes() > 0) CO_TRY_STATUS(co_await send(bundle.take()));
  }
  co_return Status{};
}

Status RestoreRun::add_hint(const SavedNode& folder, BytesView value, MutationBundle& bundle) {
  ByteReader in(value);
  (void)in.u64_le();  // when it was made
  TRY(const MutationView mutation, MutationView::decode(in.rest()));
  const auto found = maps_.find({&folder, mutation.table});
  if (found == maps_.end()) return {};  // of a table that is not wanted, or was dropped
  const auto& [number, columns] = found->second;
  for (const auto& change : mutation.changes) {
    TRY(const Bytes mapped, columns.map(change.place, change.value));
    if (mapped.empty()) continue;
    bundle.begin(number, mutation.token, mutation.partition_key);
    TRY_STATUS(bundle.add(change.place, change.clustering, mapped));
  }
  ++hints_;
  return {};
}

Task<Status> RestoreRun::send(Bytes bundle) {
  auto permit = co_await permits_.acquire();
  if (failure_) co_return fail(*failure_);
  deliveries_.spawn(deliver(std::move(bundle), std::move(permit), bundles_++));
  co_await yield_now();  // so that it is sent, and not only begun
  co_return Status{};
}

Task<void> RestoreRun::deliver(Bytes bundle, [[maybe_unused]] Semaphore::Permit permit, size_t first) {
  const std::string target = fmt::format("{}?consistency={}&applied={}", restore_rows_target,
                                         to_string(options_.consistency), target_.applied);
  Backoff pauses(backoff_least, backoff_most);
  for (size_t tried = 0; !failure_; ++tried) {
    const Status allowed = co_await may_write_();
    const Result<Bytes> done =
        allowed ? co_await nodes_->post((first + tried) % nodes_->size(), target, bundle, write_limit)
                : fail(allowed.error());
    if (done) {
      latest_answer_ = core_.executor().now();
      bytes_ += bundle.size();
      co_return;
    }
    const Error& error = done.error();
    const bool late = core_.executor().now() - latest_answer_ > give_up_after;
    if (!failure_ && (late || !may_succeed_later(error)))
      failure_ = Error{error.code, late ? fmt::format("nothing was acknowledged for {} s, the last answer was: {}",
                                                      give_up_after / 1s, error.message)
                                        : error.message};
    ++retries_;
    // Where a node is gone, another is there at once.
    if (error.code == ErrorCode::closed && tried + 1 < nodes_->size()) continue;
    // No event tells when a server that is overloaded or away can take more; trying at once would be more load.
    co_await sleep_for(pauses.next());
  }
}

// Beside them.

Task<void> RestoreRun::show_regularly() {
  while (true) {
    co_await sleep_for(show_every);
    if (!begun()) {
      bar_.show(-1, doing_);
      continue;
    }
    const double done = static_cast<double>(tables_done_) + (reader_ ? reader_->progress() : 0);
    const uint64_t rows = rows_ + (reader_ ? reader_->rows() : 0);
    const double seconds = std::max(1e-3, static_cast<double>((core_.executor().now() - begun_).count()) * 1e-9);
    bar_.show(done / static_cast<double>(std::max<size_t>(1, tables_.size())),
              fmt::format("{}  {}  {} rows/s", doing_, plural(with_commas(rows), "row"),
                          with_commas(static_cast<uint64_t>(static_cast<double>(rows) / seconds))));
  }
}

LeftOut RestoreRun::left_out() const {
  LeftOut kinds;
  for (const auto& folder : folders_) kinds.merge(LeftOut(folder->manifest().left_out));
  return kinds;
}

std::string RestoreRun::summary() const {
  const double seconds = std::max(1e-3, static_cast<double>((core_.executor().now() - begun_).count()) * 1e-9);
  const auto per_s = static_cast<uint64_t>(static_cast<double>(rows_) / seconds);
  if (options_.json)
    return JsonLine()
        .text("event", "restored")
        .text("snapshot", folders_.empty() ? "" : folders_.front()->manifest().name)
        .number("folders", static_cast<int64_t>(folders_.size()))
        .number("keyspaces_made", static_cast<int64_t>(keyspaces_made_))
        .number("tables_made", static_cast<int64_t>(tables_made_))
        .number("tables", static_cast<int64_t>(tables_done_))
        .number("rows", static_cast<int64_t>(rows_))
        .number("hints", static_cast<int64_t>(hints_))
        .number("bytes", static_cast<int64_t>(bytes_))
        .number("retries", static_cast<int64_t>(retries_))
        .raw("seconds", fmt::format("{:.3f}", seconds))
        .number("rows_per_s", static_cast<int64_t>(per_s))
        .raw("left_out", boost::json::serialize(boost::json::value_from(left_out())))
        .str();
  if (options_.schema_only)
    return fmt::format("{} and {} made; no rows were written", plural(keyspaces_made_, "keyspace"),
                       plural(tables_made_, "table"));
  return fmt::format("{} of {} in {:.1f} s ({} rows/s)", plural(with_commas(rows_), "row"),
                     plural(tables_done_, "table"), seconds, with_commas(per_s));
}

}  // namespace asterism
