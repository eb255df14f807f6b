#include "services/streams/database/sink_cuts.h"

#include <set>

#include "services/streams/flow/layout.h"
#include "services/streams/flow/pair_list.h"
#include "services/streams/flow/sink_formats.h"
#include "services/streams/flow/topic_sink.h"

namespace asterism::streams {

namespace {

constexpr Duration sent_limit = 5s, sent_pause = 5ms;

/// Parses the first value of the range. False if there is none.
Task<SqlResult<bool>> read_first(FlowClient::Opened& opened, int place, BytesView prefix,
                                 google::protobuf::MessageLite& message) {
  RangeReader range(opened.cursor, std::move(*opened.reply.mutable_pages(place)), after_prefix(prefix));
  while (!range.has_ended()) {
    CO_TRY(const Bytes page, co_await range.next());
    CO_TRY(const auto pairs, read_pair_list(page));
    if (pairs.empty()) continue;
    CO_TRY_STATUS(parse_into(pairs.front().value.value_or(""), message));
    co_return true;
  }
  co_return false;
}

}  // namespace

std::vector<uint32_t> readers_first(const Schema& schema) {
  struct Topics {
    std::set<std::string> read, written;
  };
  std::map<uint32_t, Topics> left;
  for (const auto& [store, entry] : schema.by_store) {
    Topics& topics = left[entry->definition.flow()];
    if (!entry->definition.sink().topic().empty()) topics.written.insert(entry->definition.sink().topic());
    if (entry->relation->plan == nullptr) continue;
    for (const Input& input : entry->relation->plan->inputs)
      if (const Entry* source = schema.find(input.relation)) topics.read.insert(source->definition.source().topic());
  }
  const auto has_no_reader_left = [&](const auto& writer) {
    return std::ranges::none_of(left, [&](const auto& other) {
      const std::set<std::string>& read = other.second.read;
      return other.first != writer.first && std::ranges::find_first_of(read, writer.second.written) != read.end();
    });
  };
  std::vector<uint32_t> order;
  while (!left.empty()) {
    auto next = std::ranges::find_if(left, has_no_reader_left);
    if (next == left.end()) next = left.begin();
    order.push_back(next->first);
    left.erase(next);
  }
  return order;
}

SinkCuts::SinkCuts(Flows& flows, FlowClient& client, const Schema& schema, uint32_t flow)
    : flows_(flows), client_(client), flow_(flow) {
  for (const auto& [store, entry] : schema.by_store)
    if (entry->definition.flow() == flow && !entry->definition.sink().topic().empty()) views_.push_back(entry);
}

Task<SqlResult<proto::StoreReport>> SinkCuts::report_of(const Entry& view) {
  proto::Request::Report asked;
  asked.add_stores(view.definition.store());
  CO_TRY(const proto::Reply reply, co_await client_.report(flow_, std::move(asked)));
  co_return reply.stores().empty() ? proto::StoreReport() : reply.stores(0);
}

Task<SqlStatus> SinkCuts::prepare(proto::Request::Open& open) {
  first_range_ = open.ranges_size();
  for (const Entry* view : views_) {
    CO_TRY(proto::StoreReport report, co_await report_of(*view));
    // It fails if the sender was quicker, or if the topic is gone and so gets no output.
    if (report.sink().topic_id().empty()) (void)co_await begin_producer(flows_, *view, *report.mutable_sink());
    const StoreId store = view->definition.store();
    for (const Bytes& prefix : {layout::sink(store), layout::outbox(store)}) {
      proto::KeyRange& range = *open.add_ranges();
      range.set_from(prefix);
      range.set_to(after_prefix(prefix));
    }
  }
  co_return SqlStatus();
}

/// Whether the producer of the saved state has sent that state's next entry whole.
Task<SqlResult<bool>> SinkCuts::await_sent(const Entry& view, const proto::SinkState& saved, Instant deadline) {
  while (true) {
    CO_TRY(const proto::StoreReport now, co_await report_of(view));
    if (now.sink().producer() != saved.producer() || now.sink().topic_id().empty()) co_return false;
    if (now.sink().next_entry() > saved.next_entry()) co_return true;
    if (flows_.context.executor.now() >= deadline) co_return false;
    co_await sleep_for(sent_pause);
  }
}

Task<SqlResult<Bytes>> SinkCuts::finish(FlowClient::Opened& opened, BackupWriter& out) {
  const Instant deadline = flows_.context.executor.now() + sent_limit;
  PairListWriter changes;
  for (int place = first_range_; const Entry* view : views_) {
    const StoreId store = view->definition.store();
    proto::SinkState state;
    proto::Outgoing entry;
    CO_TRY_STATUS(co_await read_first(opened, place++, layout::sink(store), state));
    CO_TRY(bool is_sent, co_await read_first(opened, place++, layout::outbox(store), entry));
    if (state.topic_id().empty()) continue;
    // The outbox's first entry may be in the topic already, and a view that is saved may have read it.
    if (is_sent) {
      CO_TRY(is_sent, co_await await_sent(*view, state, deadline));
    }
    if (is_sent) {
      changes.add(layout::outgoing(store, state.next_entry()), std::nullopt);
      CO_TRY(const FormattedEntry formatted, in_sink_formats(*view, entry));
      (void)number_batches(*flows_.context.neighbours.topics, formatted.entry, state);
      pass_entry(entry, state);
      changes.add(layout::sink(store), state.SerializeAsString());
    }
    BackupHint hint{.service = "log", .item = view->definition.sink().topic(), .numbers = {state.producer()}};
    hint.numbers.insert(hint.numbers.end(), state.sequences().begin(), state.sequences().end());
    out.add_hint(std::move(hint));
  }
  co_return changes.take();
}

}  // namespace asterism::streams
