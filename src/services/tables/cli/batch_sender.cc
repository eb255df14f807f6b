#include "services/tables/cli/batch_sender.h"

#include <algorithm>

#include "engine/base/retry.h"
#include "front/command/output.h"
#include "services/tables/replica/table_service.h"

namespace asterism {
namespace {

using cql::CqlClient;
namespace wire = cql::wire;

constexpr wire::Version batch_version = wire::Version::v4;  // without checksums over what TCP or TLS checks anyway
constexpr Duration sender_connect_limit = 3s, sender_reconnect_every = 250ms, avoid_for = 3s;
constexpr Duration batch_backoff_least = 20ms, batch_backoff_most = 2s;
constexpr Duration run_time = 1s, full_disk_patience = 2s;
constexpr size_t type_offset = wire::envelope_header_size, count_offset = type_offset + 1;
constexpr uint8_t prepared_kind = 1, no_batch_flags = 0;

/// The timestamp is one more bound value, behind those of the row.
void append_with_timestamp(BytesView values, int64_t timestamp_us, Bytes& out) {
  const uint16_t count = ByteReader(values).u16_be();
  ByteWriter writer(out);
  writer.u16_be(static_cast<uint16_t>(count + 1));
  writer.raw(values.substr(sizeof count));
  writer.u32_be(sizeof timestamp_us);
  writer.u64_be(static_cast<uint64_t>(timestamp_us));
}

}  // namespace

BatchSender::BatchSender(RealCore& core, CqlCluster& cluster, BatchSenderOptions options,
                         std::function<void(const BatchPart&)> acknowledged)
    : core_(core),
      cluster_(cluster),
      options_(std::move(options)),
      acknowledged_(std::move(acknowledged)),
      batches_(options_.batches_under_way_max),
      bytes_(bytes_under_way_max),
      deliveries_(core.executor()),
      tasks_(core.executor()) {
  if (!options_.adds_to_counters) options_.statement += " USING TIMESTAMP ?";
}

Task<Status> BatchSender::open(ClientRing ring) {
  ring_ = std::move(ring);
  for (const Address& address : ring_.nodes) nodes_.emplace_back().address = address;
  Status last = fail(ErrorCode::unavailable, "no node answers");
  bool any = false;
  for (Node& node : nodes_) {
    last = co_await connect(node);
    any |= last.has_value();
    // If one node rejects the statement, all do.
    if (!last && last.error().code == ErrorCode::invalid_argument) co_return last;
  }
  if (!any) co_return last;
  for (size_t i = 0; i < nodes_.size(); ++i) tasks_.spawn(keep_connected(i));
  latest_answer_ = core_.executor().now();
  co_return Status{};
}

/// And prepares the statement, whose id is the same on every node.
Task<Status> BatchSender::connect(Node& node) {
  CO_TRY(std::shared_ptr<CqlClient> client,
         co_await cluster_.connect_to(node.address, sender_connect_limit, batch_version));
  CO_TRY(prepared_id_,
         co_await prepare_statement(*client, options_.statement, core_.executor().now() + sender_connect_limit));
  node.client = std::move(client);
  co_return Status{};
}

Task<void> BatchSender::keep_connected(size_t at) {
  while (true) {
    co_await sleep_for(sender_reconnect_every);
    Node& node = nodes_[at];
    if (!node.client || node.client->closed()) (void)co_await connect(node);
  }
}

BatchSender::Batch BatchSender::begin() const {
  Batch batch;
  batch.envelope.reserve(batch_bytes_max / 4);
  wire::begin_envelope({.version = batch_version, .direction = wire::Direction::request, .opcode = wire::Opcode::batch},
                       batch.envelope);
  ByteWriter writer(batch.envelope);
  writer.u8(static_cast<uint8_t>(wire::BatchType::unlogged));
  writer.u16_be(0);
  return batch;
}

void BatchSender::put(const Row& row, const Run& run, Batch& batch) const {
  ByteWriter writer(batch.envelope);
  writer.u8(prepared_kind);
  writer.u16_be(static_cast<uint16_t>(prepared_id_.size()));
  writer.raw(prepared_id_);
  writer.raw(BytesView(run.values).substr(row.begin, row.size));
  ++batch.rows;
  auto part = std::ranges::find(batch.parts, row.stretch, &BatchPart::stretch);
  if (part == batch.parts.end()) part = batch.parts.insert(part, {row.stretch, 0});
  ++part->rows;
}

std::optional<size_t> BatchSender::add(int64_t token, BytesView values, int64_t timestamp_us, uint64_t stretch) {
  const size_t at = ring_.owner_of(token);
  Run& run = nodes_[at].run;
  const size_t offset = run.values.size();
  if (options_.adds_to_counters)
    run.values += values;
  else
    append_with_timestamp(values, timestamp_us, run.values);
  run.rows.push_back(
      {token, static_cast<uint32_t>(offset), static_cast<uint32_t>(run.values.size() - offset), stretch});
  if (run.rows.size() < nodes_[at].run_rows && run.values.size() < run_bytes_max / nodes_.size()) return std::nullopt;
  return at;
}

Task<void> BatchSender::send(size_t at) {
  if (nodes_[at].run.rows.empty()) co_return;
  const Instant begun = core_.executor().now();
  Run run = std::exchange(nodes_[at].run, {});
  std::ranges::sort(run.rows, {}, &Row::token);
  Batch batch = begin();
  for (const Row& row : run.rows) {
    put(row, run, batch);
    if (batch.rows < options_.batch_rows_max && batch.envelope.size() < batch_bytes_max) continue;
    co_await start(at, std::exchange(batch, begin()));
    if (failure_) co_return;
  }
  if (batch.rows > 0) co_await start(at, std::move(batch));
  run.values.clear();
  run.rows.clear();
  nodes_[at].run = std::move(run);
  fit_run(nodes_[at], core_.executor().now() - begun);
}

void BatchSender::fit_run(Node& node, Duration took) const {
  if (took < run_time / 2) node.run_rows = std::min(node.run_rows * 2, run_rows_max / nodes_.size());
  if (took > run_time * 2) node.run_rows /= 2;
  node.run_rows = std::max(node.run_rows, run_rows_min);
}

Task<void> BatchSender::start(size_t at, Batch batch) {
  if (failure_) co_return;
  ByteWriter writer(batch.envelope);
  writer.u16_be(static_cast<uint16_t>(options_.consistency));
  writer.u8(no_batch_flags);
  batch.envelope[count_offset] = static_cast<char>(batch.rows >> 8);
  batch.envelope[count_offset + 1] = static_cast<char>(batch.rows);
  wire::end_envelope(0, batch.envelope);
  Permits permits;
  permits.batch = co_await batches_.acquire();
  permits.bytes = co_await bytes_.acquire(std::min(batch.envelope.size(), bytes_under_way_max));
  deliveries_.spawn(deliver(at, std::move(batch), std::move(permits)));
  // Lets the new task send its batch.
  co_await yield_now();
}

Task<void> BatchSender::send_all() {
  for (size_t i = 0; i < nodes_.size(); ++i) co_await send(i);
}

Task<void> BatchSender::finish() {
  co_await send_all();
  co_await deliveries_.join();
}

BatchSender::Node* BatchSender::choose(size_t first, uint32_t attempt) {
  const Instant now = core_.executor().now();
  Node* avoided = nullptr;
  for (size_t i = 0; i < nodes_.size(); ++i) {
    Node& node = nodes_[(first + attempt + i) % nodes_.size()];
    if (!node.client || node.client->closed()) continue;
    if (node.avoid_until <= now) return &node;
    if (!avoided) avoided = &node;
  }
  return avoided;
}

void BatchSender::give_up(Error error) {
  if (!failure_) failure_ = std::move(error);
}

void BatchSender::give_up_counting(std::string_view cause) {
  give_up(
      {ErrorCode::unavailable, fmt::format("it is unknown whether some rows were added to the counters: {}", cause)});
}

/// False: another attempt may succeed.
Task<bool> BatchSender::attempt(Node& node, const Batch& batch) {
  const auto client = node.client;
  const auto reply = co_await client->call_encoded(batch.envelope, core_.executor().now() + options_.request_limit);
  if (!reply) {
    if (reply.error().code == ErrorCode::timeout) node.avoid_until = core_.executor().now() + avoid_for;
    if (options_.adds_to_counters) give_up_counting(reply.error().message);
    co_return false;
  }
  const wire::ErrorResponse* error = reply->error();
  if (!error) {
    latest_answer_ = core_.executor().now();
    latest_error_.clear();
    for (const BatchPart& part : batch.parts) acknowledged_(part);
    co_return true;
  }
  latest_error_ = printable(error->message);
  if (error->code == wire::CqlErrorCode::unprepared) {
    const auto prepared = co_await client->prepare(options_.statement, core_.executor().now() + options_.request_limit);
    if (prepared && prepared->error() && !may_succeed_later(prepared->error()->code))
      give_up(error_of(*prepared->error()));
    co_return false;
  }
  if (!may_succeed_later(error->code)) give_up(error_of(*error));
  const bool added_nothing =
      error->code == wire::CqlErrorCode::unavailable || error->code == wire::CqlErrorCode::overloaded;
  if (options_.adds_to_counters && !added_nothing) give_up_counting(latest_error_);
  co_return false;
}

Task<void> BatchSender::deliver(size_t first, Batch batch, [[maybe_unused]] Permits permits) {
  Backoff pauses(batch_backoff_least, batch_backoff_most);
  for (uint32_t tried = 0; !failure_; ++tried) {
    const Duration patience =
        latest_error_.ends_with(tables::disk_is_full) ? full_disk_patience : options_.give_up_after;
    if (core_.executor().now() - latest_answer_ > patience) {
      give_up({ErrorCode::unavailable, fmt::format("nothing was acknowledged for {} s{}{}", patience / 1s,
                                                   latest_error_.empty() ? "" : ": ", latest_error_)});
      break;
    }
    if (Node* node = choose(first, tried)) {
      if (co_await attempt(*node, batch)) break;
      ++retries_;
    }
    if (failure_) break;
    co_await sleep_for(pauses.next());
  }
}

}  // namespace asterism
