#include "services/tables/index/search.h"

#include "services/tables/defects.h"
#include "services/tables/index/search_route.h"
#include "services/tables/index/search_service.h"
#include "services/tables/replica/tally.h"

namespace asterism::tables {

namespace {

/// A replica that is silent for so long is replaced by another one.
constexpr Duration search_patience = 1s;
/// Partitions that are read again, all at once. A page ends before the next one.
constexpr size_t max_disputed_partitions = 32;

struct FoundPartition {
  std::vector<ReadResult::Partition> versions;  // one of each replica that has a match in it
  std::optional<Served<ReadPage>> read_again;   // if the replicas differ
};

/// The replicas' answers to one lookup.
struct FoundRows {
  SearchRoute route;
  std::map<Bytes, FoundPartition> partitions;  // by prefix
  Bytes end;                                   // every answer covers the keys before this one
  bool whole_partitions = false;               // TermMaker::lists_partitions()
};

Bytes key_of_row(const Bytes& prefix, BytesView clustering) {
  Bytes key = prefix;
  key.push_back(static_cast<char>(Place::row));
  key += clustering;
  return key;
}

/// None unless the storage key lies among the rows of that partition.
std::optional<BytesView> clustering_in(const Bytes& prefix, BytesView key) {
  if (!key.starts_with(key_of_row(prefix, {}))) return std::nullopt;
  return key.substr(prefix.size() + 1);
}

bool same_version(const ReadResult::Partition& a, const ReadResult::Partition& b) {
  const auto same_row = [](const auto& x, const auto& y) { return x.clustering == y.clustering && x.row == y.row; };
  return a.head == b.head && a.static_row == b.static_row && std::ranges::equal(a.rows, b.rows, same_row);
}

bool replicas_agree(const SearchRoute& route, const Bytes& prefix, const FoundPartition& partition) {
  const auto stretch = std::ranges::upper_bound(route.stretches, prefix, {}, &SearchRoute::Stretch::to);
  ASSERT(stretch != route.stretches.end());
  const auto& versions = partition.versions;
  return versions.size() == stretch->asked.size() &&
         std::ranges::adjacent_find(versions, std::not_fn(same_version)) == versions.end();
}

class Search {
 public:
  Search(SearchContext context, const TablePtr& table, const ReadCommand& command, Slice range, Consistency consistency,
         Instant deadline)
      : context_(context),
        executor_(context.member.ports.executor),
        table_(table),
        command_(command),
        range_(std::move(range)),
        router_{context.member, context.schema, context.datacenter, consistency},
        deadline_(deadline) {}

  Task<Served<ReadPage>> run(std::span<const IndexLookup> lookups);

 private:
  using Answers = std::map<NodeId, Result<ReadResult>>;

  Task<Served<FoundRows>> look_up(const IndexLookup& lookup);
  Task<void> ask(NodeId node, const SearchRoute::Part& part, const IndexLookup& lookup, Answers& answers);
  FoundRows gather(SearchRoute route, Answers answers) const;
  Task<void> read_disputed(FoundRows& found);
  Task<void> read_again(const FoundRows& found, const Bytes& prefix, FoundPartition& partition);
  Served<ReadPage> make_page(FoundRows found) const;
  std::unexpected<RequestFailure> failure(const Error& error, NodeId node) const;

  SearchContext context_;
  Executor& executor_;
  const TablePtr& table_;
  const ReadCommand& command_;
  const Slice range_;  // of storage keys
  SearchRouter router_;
  const Instant deadline_;
  uint32_t required_ = 1;  // replicas of a shard, for errors
};

/// Replicas cannot intersect the lookups: each may have seen another of the writes that make a row match. So one lookup
/// is used, the one that gets furthest within the row limit.
Task<Served<ReadPage>> Search::run(std::span<const IndexLookup> lookups) {
  ASSERT(!lookups.empty());
  FoundRows best;
  for (const IndexLookup& lookup : lookups) {
    CO_TRY(FoundRows found, co_await look_up(lookup));
    found.whole_partitions = lists_partitions(table_->find(lookup.index.column)->kind);
    if (found.end > best.end) best = std::move(found);
    if (best.end == range_.to) break;
  }
  if (!context_.member.options.defects.has(defect::trust_index_match)) co_await read_disputed(best);
  co_return make_page(std::move(best));
}

Task<void> Search::ask(NodeId node, const SearchRoute::Part& part, const IndexLookup& lookup, Answers& answers) {
  const IndexRequest request{.lookup = lookup,
                             .ranges = part.ranges,
                             .row_limit = std::min(command_.row_limit, IndexRequest::max_rows),
                             .now_s = command_.now_s};
  Bytes payload;
  ByteWriter out(payload);
  part.view.encode(out);
  request.encode(out);
  const bool last_resort = std::ranges::count(router_.avoided, node) > 0;
  const Instant until = last_resort ? deadline_ : std::min(deadline_, executor_.now() + search_patience);
  const auto reply = co_await context_.member.rpc.call(node, rpc_method::search_index, std::move(payload), until);
  answers.emplace(node, reply ? ReadResult::decode(*reply) : fail(reply.error()));
}

Task<Served<FoundRows>> Search::look_up(const IndexLookup& lookup) {
  MetadataService& metadata = context_.member.metadata;
  while (true) {
    const uint64_t known = metadata.applied_index();
    CO_TRY(SearchRoute route, router_.route(*table_, range_));
    required_ = static_cast<uint32_t>(route.stretches.front().asked.size());
    Answers answers;
    TaskGroup asking(executor_);
    for (const auto& [node, part] : route.parts) asking.spawn(ask(node, part, lookup, answers));
    co_await asking.join();
    bool all_answered = true;
    for (const auto& [node, answer] : answers) {
      if (answer) continue;
      all_answered = false;
      const Error& error = answer.error();
      if (error.code == ErrorCode::wrong_epoch) {
        if (!co_await metadata.applied(known + 1, deadline_)) co_return failure(error, node);
        continue;
      }
      const bool failed_before = std::ranges::count(router_.avoided, node) > 0;
      if (failed_before || error.code == ErrorCode::not_found || executor_.now() >= deadline_)
        co_return failure(error, node);
      router_.avoided.push_back(node);
    }
    if (all_answered) co_return gather(std::move(route), std::move(answers));
  }
}

FoundRows Search::gather(SearchRoute route, Answers answers) const {
  FoundRows found;
  found.end = route.stretches.back().to;
  found.route = std::move(route);
  for (const auto& [node, answer] : answers)
    if (!answer->complete) found.end = std::min(found.end, answer->next);
  for (auto& [node, answer] : answers) {
    for (ReadResult::Partition& partition : answer->partitions) {
      Bytes prefix = partition_prefix(table_->number, partition.token, partition.key);
      if (prefix >= found.end) break;
      if (const auto end = clustering_in(prefix, found.end))
        std::erase_if(partition.rows, [&](const auto& row) { return row.clustering >= *end; });
      found.partitions[std::move(prefix)].versions.push_back(std::move(partition));
    }
  }
  return found;
}

Task<void> Search::read_disputed(FoundRows& found) {
  TaskGroup reading(executor_);
  for (auto& [prefix, partition] : found.partitions) {
    if (replicas_agree(found.route, prefix, partition)) continue;
    if (reading.size() == max_disputed_partitions) {
      found.end = prefix;
      break;
    }
    reading.spawn(read_again(found, prefix, partition));
  }
  co_await reading.join();
}

Task<void> Search::read_again(const FoundRows& found, const Bytes& prefix, FoundPartition& partition) {
  ReadCommand read;
  read.table = table_->number;
  read.token = partition.versions.front().token;
  read.partition_key = partition.versions.front().key;
  read.row_limit = command_.row_limit;
  read.now_s = command_.now_s;
  read.dropped_columns = command_.dropped_columns;
  if (found.whole_partitions) {
    read.slices.push_back({.from = Bytes(clustering_in(prefix, range_.from).value_or(BytesView())),
                           .to = Bytes(clustering_in(prefix, found.end).value_or(BytesView()))});
  } else {
    std::set<Bytes> rows;
    for (const ReadResult::Partition& version : partition.versions)
      for (const ReadResult::StoredRow& row : version.rows) rows.insert(row.clustering);
    for (const Bytes& row : rows) read.slices.push_back({.from = row, .to = after_prefix(row)});
    read.whole_keys = true;
  }
  partition.read_again.emplace(co_await context_.tables.read(table_, read, router_.consistency, deadline_));
}

Served<ReadPage> Search::make_page(FoundRows found) const {
  ReadResult result;
  for (auto& [prefix, partition] : found.partitions) {
    if (prefix >= found.end) break;
    if (!partition.read_again) {
      result.partitions.push_back(std::move(partition.versions.front()));
      continue;
    }
    TRY(const ReadPage page, std::move(*partition.read_again));
    Result<ReadResult> read = ReadResult::decode(page.storage);
    if (!read) return std::unexpected(failure_of(read.error()));
    std::ranges::move(read->partitions, std::back_inserter(result.partitions));
    if (!read->complete) found.end = key_of_row(prefix, read->next);
  }
  result.complete = found.end == range_.to;
  if (!result.complete) result.next = std::move(found.end);
  Result<ReadPage> page = live_page(command_, result.encode());
  if (!page) return std::unexpected(failure_of(page.error()));
  return std::move(*page);
}

std::unexpected<RequestFailure> Search::failure(const Error& error, NodeId node) const {
  Tally tally;
  tally.quotas.push_back({{.nodes = {node}, .required = required_}});
  tally.quotas.back().received = required_ - 1;
  tally.count_error(node, error);
  return std::unexpected(tally.describe(router_.consistency, context_.member.cluster));
}

/// Within one partition only indexes that list rows can help, and only for one ascending slice.
Task<Served<ReadPage>> search_partition(SearchContext context, const TablePtr& table, const ReadCommand& command,
                                        std::span<const IndexLookup> lookups, Consistency consistency,
                                        Instant deadline) {
  std::vector<IndexLookup> of_rows;
  for (const IndexLookup& lookup : lookups)
    if (!lists_partitions(table->find(lookup.index.column)->kind)) of_rows.push_back(lookup);
  if (of_rows.empty() || command.whole_keys || command.reversed || command.slices.size() != 1)
    co_return co_await context.tables.read(table, command, consistency, deadline);
  const Bytes rows = key_of_row(partition_prefix(table->number, command.token, command.partition_key), {});
  const Slice& slice = command.slices.front();
  Slice range{.from = rows + slice.from, .to = slice.to.empty() ? after_prefix(rows) : rows + slice.to};
  if (range.from >= range.to) co_return ReadPage();
  Search search(context, table, command, std::move(range), consistency, deadline);
  Served<ReadPage> page = co_await search.run(of_rows);
  if (page) page->next.erase(0, rows.size());  // a read of one partition goes on at a clustering key
  co_return page;
}

}  // namespace

Task<Served<ReadPage>> search_indexes(SearchContext context, const TablePtr& table, const ReadCommand& command,
                                      std::span<const IndexLookup> lookups, Consistency consistency, Instant deadline) {
  if (command.single) co_return co_await search_partition(context, table, command, lookups, consistency, deadline);
  ASSERT(!command.to.empty());
  if (command.from >= command.to) co_return ReadPage();
  Search search(context, table, command, {.from = command.from, .to = command.to}, consistency, deadline);
  co_return co_await search.run(lookups);
}

}  // namespace asterism::tables
