#include "raft/kept_log.h"

#include <algorithm>

#include "base/assert.h"

namespace asterism::raft {

namespace {

constexpr uint64_t change_bytes_max = 4 << 20;
constexpr uint64_t window_bytes = 1 << 20;
constexpr size_t windows_most = 3;
/// Before each payload: the entry's kind and term.
constexpr size_t entry_head_bytes = 9;

Entry decode_stored(const Buffer& block, const SegmentedLog::StoredBatch& batch) {
  ByteReader in(batch.payload);
  Entry entry;
  entry.index = LogIndex{batch.offset + 1};
  entry.kind = static_cast<EntryKind>(in.u8());
  entry.term = Term{in.u64_le()};
  entry.payload = block.slice(in.rest());
  return entry;
}

/// The state machine's own commands are normal entries too.
bool holds_records(const SegmentedLog::StoredBatch& batch, const KeptLog::Measure& measure) {
  return static_cast<EntryKind>(batch.payload[0]) == EntryKind::normal &&
         measure(batch.payload.substr(entry_head_bytes)).records > 0;
}

}  // namespace

KeptLog::KeptLog(LogFiles& files, Executor& executor, SegmentedLog::Options options, Measure measure)
    : files_(files),
      executor_(executor),
      options_(std::move(options)),
      measure_(std::move(measure)),
      tasks_(executor) {}

KeptLog::~KeptLog() { tasks_.cancel(); }

void KeptLog::applied(LogIndex index) {
  while (applied_ < index) {
    ASSERT(!ends_.empty());
    applied_end_ = ends_.front();
    ends_.pop_front();
    applied_ = applied_ + 1;
  }
}

void KeptLog::begin(LogIndex index) {
  applied_ = covered_ = released_ = index;
  ends_.clear();
}

void KeptLog::covered(LogIndex index) {
  applied(index);
  covered_ = index;
}

void KeptLog::reset(LogIndex index) {
  begin(index);
  windows_.clear();
  Change& change = changes_.emplace_back();
  change.reset = index;
  start_changing();
}

/// What is known of entries from here on belongs to others, which take their places.
void KeptLog::take_back(LogIndex from) {
  ASSERT(from > applied_);
  ends_.resize(from - applied_ - 1);
  while (!terms_.empty() && terms_.back().first >= from) terms_.pop_back();
}

/// Returns the number of the entry's first record.
uint64_t KeptLog::note(const Entry& entry) {
  const uint64_t first_record = next_record();
  const EntryShape shape = entry.kind == EntryKind::normal ? measure_(entry.bytes()) : EntryShape{};
  ends_.push_back(first_record + shape.records);
  if (terms_.empty() || terms_.back().term != entry.term) terms_.push_back({entry.term, entry.index, first_record});
  return first_record;
}

void KeptLog::adopt(const std::vector<Entry>& entries) {
  if (!entries.empty()) take_back(entries.front().index);
  for (const Entry& entry : entries) note(entry);
}

void KeptLog::append(const std::vector<Entry>& entries) {
  if (entries.empty()) return;
  take_back(entries.front().index);
  for (const Entry& entry : entries) {
    const bool joins = !changes_.empty() && !changes_.back().entries.empty() &&
                       changes_.back().entries.back().index + 1 == entry.index &&
                       changes_.back().bytes + entry.cost() <= change_bytes_max;
    Change& change = joins ? changes_.back() : changes_.emplace_back();
    change.entries.push_back(entry);
    change.first_records.push_back(note(entry));
    change.bytes += entry.cost();
  }
  start_changing();
}

Callback<void> KeptLog::hold() {
  const auto& until = changes_.emplace_back().held_until = std::make_unique<OneShot<void>>();
  start_changing();
  return until->callback();
}

/// Entries that join the change later share its sync.
void KeptLog::sync(Callback<void> done) {
  (changes_.empty() ? changes_.emplace_back() : changes_.back()).synced.push_back(std::move(done));
  start_changing();
}

void KeptLog::read_referenced(LogIndex last, Callback<std::vector<Entry>> done) {
  tasks_.spawn([](KeptLog& self, LogIndex to, Callback<std::vector<Entry>> then) -> Task<void> {
    auto entries = co_await self.read_entries(to);
    if (!entries && entries.error().code == ErrorCode::corrupt) self.damage_ = entries.error();
    then(std::move(entries));
  }(*this, last, std::move(done)));
}

Task<Result<std::vector<Entry>>> KeptLog::read_entries(LogIndex last) {
  CO_TRY_STATUS(co_await open());
  if (log_->start() > covered_.value || log_->end() < last.value)
    co_return fail(ErrorCode::corrupt, "{} has the entries {} to {}, and the write-ahead log refers to {} to {}",
                   options_.directory, log_->start() + 1, log_->end(), covered_ + 1, last);
  std::vector<Entry> entries;
  for (uint64_t place = covered_.value; place < last.value;) {
    CO_TRY(const auto read, co_await log_->read(place, {.max_bytes = window_bytes, .before = last.value}));
    if (read->batches.empty()) co_return fail(ErrorCode::corrupt, "{} lacks entry {}", options_.directory, place + 1);
    for (const auto& batch : read->batches) entries.push_back(decode_stored(read->buffer, batch));
    place = read->next;
  }
  co_return entries;
}

Task<Status> KeptLog::open() {
  while (opening_) co_await opened_.wait();
  if (log_) co_return Status();
  opening_ = true;
  if (removed_) co_await removed_->wait();
  auto opened = co_await SegmentedLog::open(files_, executor_, options_);
  opening_ = false;
  opened_.wake_all();
  if (!opened) co_return fail(opened.error());
  log_ = std::move(*opened);
  co_return co_await note_start();
}

Task<Status> KeptLog::note_start() {
  if (log_->start() < first_.value) co_return Status();
  CO_TRY(const auto there, co_await log_->locate(log_->start(), {.max_bytes = 1}));
  first_ = LogIndex{log_->start() + 1};
  first_record_ = there.empty() ? applied_end_ : there.front().batch.ordinal;
  while (terms_.size() > 1 && terms_[1].first < first_) terms_.erase(terms_.begin());
  co_return Status();
}

void KeptLog::start_changing() {
  if (!std::exchange(changing_, true)) tasks_.spawn(carry_out_changes());
}

Task<void> KeptLog::carry_out_changes() {
  Status done = co_await open();
  if (!done && on_failure_) on_failure_(done.error());
  while (!changes_.empty()) {
    Change change = std::move(changes_.front());
    changes_.pop_front();
    if (done && change.held_until) done = co_await change.held_until->receive();
    // A failed change is not retried: the files' contents are unknown.
    if (done) {
      done = co_await carry_out(change);
      if (!done && on_failure_) on_failure_(done.error());
    }
    for (Callback<void>& synced : change.synced) synced(done);
    written_.wake_all();
  }
  changing_ = false;
  written_.wake_all();
}

Task<Status> KeptLog::carry_out(Change& change) {
  if (change.reset) CO_TRY_STATUS(co_await log_->reset(change.reset->value));
  if (!change.entries.empty()) {
    const uint64_t place = change.entries.front().index.value - 1;
    if (log_->start() <= place && place < log_->end()) {
      auto cut = co_await log_->truncate_from(place);
      if (!cut) co_return fail(cut.error());
    }
    if (log_->end() != place)
      co_return fail(ErrorCode::corrupt, "{} ends at {}, and entries follow from {} on", options_.directory,
                     log_->end(), place);
    std::vector<SegmentedLog::NewBatch> batches;
    for (size_t i = 0; i < change.entries.size(); ++i) {
      const Entry& entry = change.entries[i];
      const EntryShape shape = entry.kind == EntryKind::normal ? measure_(entry.bytes()) : EntryShape{};
      SegmentedLog::NewBatch& batch = batches.emplace_back();
      batch.timestamp_ms = shape.timestamp_ms;
      batch.ordinal = change.first_records[i];
      Bytes head;
      ByteWriter out(head);
      out.u8(static_cast<uint8_t>(entry.kind));
      out.u64_le(entry.term.value);
      batch.prefix = std::move(head);
      batch.payload = entry.payload;
    }
    auto appended = co_await log_->append(std::move(batches));
    if (!appended) co_return fail(appended.error());
  }
  if (change.synced.empty()) co_return Status();
  auto synced = co_await log_->sync();
  co_return synced ? Status() : Status(fail(synced.error()));
}

Task<Result<std::vector<KeptLog::Batch>>> KeptLog::read(uint64_t record, uint64_t max_bytes) {
  CO_TRY_STATUS(co_await open());
  std::vector<Batch> found;
  if (record >= applied_end_) co_return found;
  CO_TRY(auto first, co_await log_->find_ordinal(record));
  // The last entry in the files may not be the one: what is applied may not be written yet.
  while (changing_ && log_->end() < applied_.value && (!first || first->offset + 1 == log_->end())) {
    co_await written_.wait();
    CO_TRY(first, co_await log_->find_ordinal(record));
  }
  if (!first) co_return fail(ErrorCode::not_found, "record {} is gone", record);
  uint64_t place = first->offset;
  while (found.empty() && place < applied_.value) {
    CO_TRY(const auto stored, co_await log_->read(place, {.max_bytes = max_bytes, .before = applied_.value}));
    if (stored->batches.empty()) break;
    for (const auto& batch : stored->batches)
      if (holds_records(batch, measure_))
        found.push_back({LogIndex{batch.offset + 1}, batch.ordinal, batch.timestamp_ms,
                         stored->buffer.slice(batch.payload.substr(entry_head_bytes))});
    place = stored->next;
  }
  co_return found;
}

Task<Result<std::optional<KeptLog::Batch>>> KeptLog::find_time(int64_t timestamp_ms) {
  CO_TRY_STATUS(co_await open());
  CO_TRY(const auto found, co_await log_->find_time(timestamp_ms));
  if (!found || found->offset >= applied_.value) co_return std::optional<Batch>();
  co_return Batch{LogIndex{found->offset + 1}, found->ordinal, found->timestamp_ms, {}};
}

Task<Status> KeptLog::cut_before(uint64_t record) {
  CO_TRY_STATUS(co_await open());
  CO_TRY(const auto found, co_await log_->find_ordinal(record));
  if (!found) co_return Status();
  // Entries that no snapshot covers are read or appended again when the group starts.
  const uint64_t place = std::min(found->offset, released_.value);
  if (place > log_->start()) CO_TRY_STATUS(co_await log_->truncate_before(place));
  co_return co_await note_start();
}

Task<Result<uint64_t>> KeptLog::end_of_expired(SegmentedLog::Retention retention) {
  CO_TRY_STATUS(co_await open());
  CO_TRY(const uint64_t place, co_await log_->end_of_expired(retention));
  if (place <= log_->start()) co_return first_record_;
  CO_TRY(const auto next, co_await log_->locate(place, {.max_bytes = 1}));
  co_return next.empty() ? applied_end_ : std::min(next.front().batch.ordinal, applied_end_);
}

void KeptLog::limit_segments(uint32_t bytes, int64_t age_ms) {
  options_.segment_bytes = bytes;
  options_.segment_age_ms = age_ms;
  if (log_) log_->limit_segments(bytes, age_ms);
}

Task<Status> KeptLog::erase() {
  if (damage_) co_return fail(*damage_);
  CO_TRY_STATUS(co_await open());
  co_return co_await log_->erase();
}

static void encode_terms(std::span<const KeptLog::TermRun> terms, ByteWriter& out) {
  out.varint(terms.size());
  for (const KeptLog::TermRun& run : terms) {
    out.varint(run.term.value);
    out.varint(run.first.value);
    out.varint(run.first_record);
  }
}

void KeptLog::encode_state(ByteWriter& out) const {
  out.varint(first_.value);
  out.varint(first_record_);
  out.varint(applied_end_);
  encode_terms(terms_, out);
}

void KeptLog::encode_start(ByteWriter& out) const {
  const TermRun* before = run_of(first_ - 1);
  out.varint(first_.value);
  out.varint(first_record_);
  out.varint(first_record_);
  encode_terms({before, before == nullptr ? 0u : 1u}, out);
}

Status KeptLog::decode_state(ByteReader& in) {
  first_ = LogIndex{in.varint()};
  first_record_ = in.varint();
  applied_end_ = in.varint();
  terms_.clear();
  const uint64_t runs = in.varint();
  if (runs > in.remaining()) in.fail();
  for (uint64_t i = 0; i < runs && !in.failed(); ++i) {
    TermRun run;
    run.term = Term{in.varint()};
    run.first = LogIndex{in.varint()};
    run.first_record = in.varint();
    terms_.push_back(run);
  }
  if (in.failed()) return fail(ErrorCode::corrupt, "a malformed state of a kept log");
  return {};
}

const KeptLog::TermRun* KeptLog::run_of(LogIndex index) const {
  const auto after = std::ranges::upper_bound(terms_, index, {}, &TermRun::first);
  return after == terms_.begin() ? nullptr : &*std::prev(after);
}

std::optional<Term> KeptLog::term(LogIndex index) const {
  if (index.value == 0) return Term{};
  const TermRun* run = index + 1 < first_ ? nullptr : run_of(index);
  return run == nullptr ? std::nullopt : std::optional(run->term);
}

LogIndex KeptLog::term_start(LogIndex index) const {
  const TermRun* run = run_of(index);
  return run == nullptr ? index : run->first;
}

std::vector<Entry> KeptLog::entries(LogIndex first, LogIndex last, uint64_t max_bytes) const {
  std::vector<Entry> found;
  for (const Window& window : windows_) {
    if (first < window.first || first >= window.first + window.entries.size()) continue;
    uint64_t bytes = 0;
    for (size_t i = first - window.first; i < window.entries.size() && window.entries[i].index <= last; ++i) {
      bytes += window.entries[i].cost();
      if (!found.empty() && bytes > max_bytes) break;
      found.push_back(window.entries[i]);
    }
    return found;
  }
  if (!std::exchange(reading_, true)) tasks_.spawn(const_cast<KeptLog*>(this)->read_window(first));
  return found;
}

Task<void> KeptLog::read_window(LogIndex first) {
  Status opened = co_await open();
  if (opened && first >= first_) {
    auto read = co_await log_->read(first.value - 1, {.max_bytes = window_bytes, .before = covered_.value});
    if (read && !(*read)->batches.empty()) {
      Window window{first, {}};
      for (const auto& batch : (*read)->batches) window.entries.push_back(decode_stored((*read)->buffer, batch));
      windows_.push_front(std::move(window));
      if (windows_.size() > windows_most) windows_.pop_back();
    }
  }
  reading_ = false;
  if (on_readable_) on_readable_();
}

}  // namespace asterism::raft
