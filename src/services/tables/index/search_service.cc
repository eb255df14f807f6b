#include "services/tables/index/search_service.h"

namespace asterism::tables {

namespace {

/// For each of the two steps of a search. Then the replica answers with what it has, and is asked again.
constexpr Duration search_step_time = 200ms;
constexpr size_t match_slice_steps = 512;
constexpr size_t least_candidates_for_iterator = 64;
constexpr size_t max_match_bytes = 512 << 10;

/// The second step of a search: reads the candidates, keeps those that match, and removes stale entries.
class MatchReader {
 public:
  MatchReader(Replica& replica, const TermMaker& maker, const IndexRequest& request, Candidates candidates)
      : replica_(replica), maker_(maker), request_(request), candidates_(std::move(candidates)) {}

  bool done() const { return candidates_.keys.empty() || rows_ >= request_.row_limit || bytes_ >= max_match_bytes; }

  /// `now_s`: by this node's clock.
  Status read_slice(int64_t now_s) {
    StoredIndexes& indexes = replica_.indexes();
    ListedRows rows(indexes.store(), maker_);
    if (candidates_.keys.size() >= least_candidates_for_iterator)
      rows.use_iterator(request_.ranges.back().to);
    else
      rows.use_cache(replica_);
    StoredIndexes::Stale stale(maker_.id(), now_s);
    while (!done() && rows.steps() < match_slice_steps) {
      const auto candidate = candidates_.keys.extract(candidates_.keys.begin());
      const IndexEntry entry{.term = candidate.mapped(), .listed = candidate.key()};
      TRY(ListedRow row, rows.read(entry.listed));
      if (!entry.term.empty()) stale.check(entry, row);
      if (!request_.matches(row.terms)) continue;
      if (maker_.lists_partitions())
        TRY_STATUS(add_partition(candidate.key()));
      else
        TRY_STATUS(add_row(entry.listed, std::move(row.stored), rows));
    }
    replica_.trim_caches();
    // If this fails, a sweep removes the entries.
    if (indexes.find(maker_) != nullptr) std::ignore = indexes.remove_stale(stale);
    return {};
  }

  ReadResult take() && {
    result_.next = candidates_.keys.empty() ? candidates_.next : candidates_.keys.begin()->first;
    result_.complete = result_.next.empty();
    return std::move(result_);
  }

 private:
  Status add_row(BytesView key, Bytes stored, const ListedRows& rows) {
    TRY(const KeyParts parts, split_key(key));
    auto& partitions = result_.partitions;
    if (partitions.empty() || partitions.back().key != parts.partition_key) {
      ReadResult::Partition& partition = partitions.emplace_back();
      partition.token = parts.token;
      partition.key = parts.partition_key;
      partition.head = rows.encoded_head();
      partition.static_row = rows.static_row();
      bytes_ += partition.head.size() + partition.static_row.size();
    }
    ++rows_;
    bytes_ += key.size() + stored.size();
    partitions.back().rows.push_back({.clustering = Bytes(parts.clustering), .row = std::move(stored)});
    return {};
  }

  Status add_partition(const Bytes& prefix) {
    ReadCommand command;
    command.table = maker_.id().table;
    command.single = false;
    command.from = std::max(prefix, request_.ranges.front().from);
    command.to = after_prefix(prefix);
    command.row_limit = request_.row_limit - static_cast<uint32_t>(rows_);
    command.now_s = request_.now_s;
    ReplicaRead reading(replica_, command);
    TRY_STATUS(reading.run_through());
    bytes_ += reading.bytes();
    TRY(ReadResult read, ReadResult::decode(std::move(reading).take()));
    for (ReadResult::Partition& partition : read.partitions) {
      rows_ += std::max<size_t>(partition.rows.size(), 1);
      result_.partitions.push_back(std::move(partition));
    }
    if (!read.complete) candidates_ = {.keys = {}, .next = std::move(read.next)};
    return {};
  }

  Replica& replica_;
  const TermMaker& maker_;
  const IndexRequest& request_;
  Candidates candidates_;  // not read yet
  ReadResult result_;
  size_t rows_ = 0, bytes_ = 0;
};

}  // namespace

SearchService::SearchService(Member& member, const Schema& schema, ReplicaService& service, Replica& replica)
    : executor_(member.ports.executor), schema_(schema), service_(service), replica_(replica) {
  member.rpc.handle(rpc_method::search_index, [this](RpcRequest rpc) { return serve(std::move(rpc)); });
}

Task<Result<TablePtr>> SearchService::admit(const RequestView& view, uint32_t table, Instant deadline) {
  CO_TRY_STATUS(co_await service_.admit(view, deadline));
  if (service_.rebuilding()) co_return fail(ErrorCode::unavailable, "the node is being rebuilt");
  if (TablePtr found = schema_.table(table)) co_return found;
  co_return fail(ErrorCode::not_found, "the table was dropped");
}

Task<Result<Candidates>> SearchService::find(const TermMaker& maker, const IndexRequest& request) {
  const IndexState* state = replica_.indexes().find(maker);
  const bool use_entries = state != nullptr && state->built() && request.now_s >= state->expired_s;
  ++counters_.searches;
  if (!use_entries) ++counters_.scans;
  CandidateFinder finder(replica_.indexes().store(), maker, request, use_entries);
  const Instant until = executor_.now() + search_step_time;
  while (true) {
    CO_TRY(const bool done, finder.work_slice());
    if (done || executor_.now() >= until) co_return std::move(finder).take();
    co_await long_turn();
  }
}

Task<Result<Bytes>> SearchService::serve(RpcRequest rpc) {
  ByteReader in(rpc.payload);
  CO_TRY(const RequestView view, RequestView::decode(in));
  CO_TRY(const IndexRequest request, IndexRequest::decode(in));
  const uint32_t table = request.lookup.index.table;
  CO_TRY(const TablePtr definition, co_await admit(view, table, rpc.deadline));
  CO_TRY(const TermMaker maker, TermMaker::create(*definition, request.lookup.index));
  CO_TRY(Candidates candidates, co_await find(maker, request));
  MatchReader matches(replica_, maker, request, std::move(candidates));
  const Instant until = executor_.now() + search_step_time;
  while (true) {
    CO_TRY_STATUS(matches.read_slice(executor_.clock().wall_now().us / 1'000'000));
    if (matches.done() || executor_.now() >= until) break;
    co_await long_turn();
  }
  // Rows may be missing if a shard moved away or the table was truncated between two slices.
  CO_TRY_STATUS(co_await admit(view, table, rpc.deadline));
  const ReadResult result = std::move(matches).take();
  for (const ReadResult::Partition& partition : result.partitions)
    service_.load().add(table, partition.token, RingLoad::unit * static_cast<uint32_t>(partition.rows.size()));
  co_return result.encode();
}

void SearchService::report(MetricsPage& page) const {
  page.counter("asterism_index_searches_total", "Searches of an index on this replica.", counters_.searches);
  page.counter("asterism_index_scans_total", "Searches that scanned the table because the index was not ready.",
               counters_.scans);
}

}  // namespace asterism::tables
