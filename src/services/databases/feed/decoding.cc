#include "services/databases/feed/decoding.h"

#include "engine/base/contains.h"
#include "engine/base/retry.h"
#include "services/databases/defects.h"
#include "services/databases/feed/decoded_line.h"

namespace asterism::databases {

namespace {

constexpr size_t decoded_line_bytes_max = 1 << 20, decoded_lines_per_turn = 256;
constexpr Duration decoding_pace = 5ms, decoding_report_every = 1s, decoding_again_after = 1s;

Task<Result<Snapshot>> present_snapshot(Link& link) {
  CO_TRY(const TextRow row, co_await link.query("SELECT pg_current_snapshot()", 1));
  co_return Snapshot(row[0]);
}

}  // namespace

Decoding::Follower::Follower(Decoding& decoding, const TableDescription& table, ChangedKeys& changed)
    : decoding_(decoding), table_(table), changed_(changed) {
  place_ = decoding.followers_.insert(decoding.followers_.end(), this);
}

Decoding::Decoding(const ServiceContext& context, Gateway& gateway, std::string database)
    : context_(context), gateway_(gateway), database_(std::move(database)), tasks_(context.executor) {
  tasks_.spawn(end_with(decode()));
}

Task<void> Decoding::end_with(Task<Status> task) {
  const Status ended = co_await std::move(task);
  // A drop of the database ends the decoding first, and fails if another one begins.
  co_await sleep_for(decoding_again_after);
  if (status_) status_ = ended;
  news.wake_all();
}

Task<Status> Decoding::catch_up() {
  const uint64_t wanted = begun_rounds_ + 1;
  wants_round_ = true;
  work_.wake_all();
  while (status_ && rounds_ < wanted) co_await news.wait();
  co_return status_;
}

Task<Status> Decoding::decode() {
  CO_TRY(const auto link, co_await gateway_.log_in({.database = database_, .decodes = true}));
  CO_TRY(auto asking, co_await gateway_.log_in({.database = database_, .decodes = true}));
  const std::string slot = fmt::format("view_{:016x}", context_.random.next());
  CO_TRY_STATUS(co_await link->query(
      fmt::format("CREATE_REPLICATION_SLOT {} TEMPORARY LOGICAL test_decoding NOEXPORT_SNAPSHOT", slot)));
  tasks_.spawn(end_with(release_visible(std::move(asking))));
  CO_TRY_STATUS(co_await link->query(fmt::format("START_REPLICATION SLOT {} LOGICAL 0/0", slot)));
  Instant reported_at = context_.executor.now();
  for (size_t count = 1;; ++count) {
    CO_TRY(const wire::Message message, co_await link->receive_cut(decoded_line_bytes_max));
    if (message.type != wire::backend::copy_data) continue;
    CO_TRY(const WalData data, WalData::decode(message.body));
    // Both kinds of message begin with a position. The server keeps its WAL from the last one that is reported.
    const uint64_t position = ByteReader(message.body.substr(1)).u64_be();
    take_line(data.wal, message.body.size() == decoded_line_bytes_max);
    if (data.wal.empty() || context_.executor.now() - reported_at >= decoding_report_every) {
      reported_at = context_.executor.now();
      CO_TRY_STATUS(co_await link->send(encode_progress(position, false)));
    }
    if (count % decoded_lines_per_turn == 0) co_await yield_now();
  }
}

void Decoding::take_line(std::string_view text, bool is_cut) {
  const DecodedLine line = DecodedLine::of(text);
  if (!line.begins && line.table.empty() && line.truncated.empty()) return;
  transaction_ = line.begins.value_or(transaction_);
  if (hidden_.empty() || hidden_.back() != transaction_) hidden_.push_back(transaction_);
  work_.wake_all();
  for (Follower* follower : followers_) {
    const auto& parts = follower->table_.parts;
    // The comparison must begin before the rows of later commits are read.
    if (std::ranges::find_first_of(line.truncated, parts) != line.truncated.end()) follower->decoded_.add_all();
    if (!contains(parts, line.table)) continue;
    std::optional<std::vector<Bytes>> keys;
    if (!follower->table_.has_names_in_key) keys = keys_in(line.columns, follower->table_.key, is_cut);
    if (!keys) follower->decoded_.add_all();
    for (const Bytes& key : keys.value_or(std::vector<Bytes>()))
      follower->decoded_.add(FeedRange::of_key(follower->table_.key_tag + key));
  }
}

/// A commit is decoded once the primary has written it, and is visible only when the group has it.
Task<Status> Decoding::release_visible(std::unique_ptr<Link> link) {
  // Such a commit may also lie before the slot's beginning.
  CO_TRY(const TextRow own, co_await link->query("SELECT pg_current_xact_id()", 1));
  CO_TRY(const uint64_t first_after_slot, parse_unsigned(own[0]));
  for (Backoff pauses(1ms, 200ms);; co_await sleep_for(pauses.next())) {
    CO_TRY(const Snapshot snapshot, co_await present_snapshot(*link));
    if (snapshot.is_behind(first_after_slot)) break;
  }
  for (;; co_await sleep_for(decoding_pace)) {
    while (hidden_.empty() && !wants_round_) co_await work_.wait();
    wants_round_ = false;
    ++begun_rounds_;
    std::vector<uint32_t> awaited = std::exchange(hidden_, {});
    if (context_.defects.has(defect::tell_hidden_changes)) awaited.clear();
    for (Follower* follower : followers_) follower->awaited_.merge(follower->decoded_);
    for (Backoff pauses(1ms, 200ms); !awaited.empty();) {
      CO_TRY(const Snapshot snapshot, co_await present_snapshot(*link));
      std::erase_if(awaited, [&](uint32_t transaction) { return snapshot.sees(transaction); });
      if (!awaited.empty()) co_await sleep_for(pauses.next());
    }
    for (Follower* follower : followers_) follower->changed_.merge(follower->awaited_);
    ++rounds_;
    news.wake_all();
  }
}

}  // namespace asterism::databases
