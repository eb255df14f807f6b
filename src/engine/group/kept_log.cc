#include "engine/group/kept_log.h"

#include <algorithm>

#include "engine/base/assert.h"
#include "engine/group/defects.h"
#include "engine/runtime/io.h"
#include "engine/storage/key_value_store.h"

namespace asterism::group {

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
  applied_ = covered_ = released_ = expected_last_ = index;
  expected_first_ = first_;
}

void KeptLog::released(LogIndex index) {
  released_ = index;
  if (cut_record_ > first_record_ || cut_index_ > first_) cut_before(cut_record_);
}

void KeptLog::covered(LogIndex index) {
  applied(index);
  covered_ = index;
}

void KeptLog::reset(LogIndex index) {
  applied_ = covered_ = released_ = index;
  ends_.clear();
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
    reserve().note_written(entry.cost());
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

template <class T>
void KeptLog::run(Task<Result<T>> task, Callback<T> done) {
  tasks_.spawn([](Task<Result<T>> inner, Callback<T> then) -> Task<void> { then(co_await std::move(inner)); }(
                                                               std::move(task), std::move(done)));
}

void KeptLog::report_damage(Error error) {
  if (damage_ || options_.defects.has(defect::ignore_damaged_reads)) return;
  damage_ = std::move(error);
  if (on_damage_) on_damage_();
}

template <class T>
Result<T> KeptLog::checked(Result<T> read) {
  if (!read && read.error().code == ErrorCode::corrupt) report_damage(read.error());
  return read;
}

void KeptLog::read_referenced(LogIndex last, Callback<std::vector<Entry>> done) {
  run(read_entries(last), std::move(done));
}

void KeptLog::adopt_files(bool skips_damage, std::move_only_function<void(const Entry&)> apply,
                          Callback<LogIndex> done) {
  run(adopt_all(skips_damage, std::move(apply)), std::move(done));
}

void KeptLog::set_files_aside(Callback<std::string> done) { run(move_files_aside(), std::move(done)); }

Task<Status> KeptLog::read_all(std::function<void(const Entry&)> visit) {
  for (uint64_t place = log_->start(); place < log_->end();) {
    CO_TRY(const auto read, co_await log_->read(place, {.max_bytes = window_bytes}));
    if (read->batches.empty()) co_return fail(ErrorCode::corrupt, "{} lacks entry {}", options_.directory, place + 1);
    for (const auto& batch : read->batches) visit(decode_stored(read->buffer, batch));
    place = read->next;
  }
  co_return Status();
}

Task<Status> KeptLog::set_damage_aside() {
  uint64_t whole_from = log_->start();
  for (uint64_t place = whole_from; place < log_->end();) {
    const auto read = co_await log_->read(place, {.max_bytes = window_bytes});
    if (!read && read.error().code != ErrorCode::corrupt) co_return fail(read.error());
    const bool whole = read && !(*read)->batches.empty();
    place = whole ? (*read)->next : log_->segment_end(place);
    if (!whole) whole_from = place;
  }
  if (whole_from == log_->start() || whole_from == log_->end()) co_return Status();
  std::string first_kept = log_->first_path_of(whole_from);
  log_.reset();
  CO_TRY(std::ignore, co_await KeyValueStore::quarantine(files_.disk(), options_.directory, std::move(first_kept)));
  co_return co_await open();
}

Task<Result<LogIndex>> KeptLog::adopt_all(bool skips_damage, std::move_only_function<void(const Entry&)> apply) {
  CO_TRY_STATUS(co_await open());
  if (skips_damage) CO_TRY_STATUS(co_await set_damage_aside());
  // No entry says which record comes next.
  if (log_->start() > 0 && log_->start() == log_->end())
    co_return fail(ErrorCode::corrupt, "{} has no entry", options_.directory);
  // Damage must be found before anything is applied.
  CO_TRY_STATUS(co_await read_all([](const Entry&) {}));
  applied_ = first_ - 1;
  applied_end_ = first_record_;
  adopts_ = true;
  const Status read = co_await read_all([&](const Entry& entry) {
    // The term of the entry before the first is not known any more, and only this node could tell it to others.
    if (terms_.empty() && applied_.value > 0) terms_.push_back({entry.term, applied_, first_record_});
    note(entry);
    apply(entry);
    applied(entry.index);
  });
  adopts_ = false;
  if (!read) co_return fail(ErrorCode::io, "{}", read.error().message);
  covered_ = applied_;
  co_return applied_;
}

Task<Result<std::string>> KeptLog::move_files_aside() {
  if (removed_) co_await removed_->wait();
  while (opening_) co_await opened_.wait();
  log_.reset();
  first_ = LogIndex{1};
  first_record_ = 0;
  const auto files = co_await list(files_.disk(), options_.directory);
  if (!files && files.error().code != ErrorCode::not_found) co_return fail(files.error());
  if (!files || files->empty()) co_return std::string();
  co_return co_await KeyValueStore::quarantine(files_.disk(), options_.directory);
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

/// The opening is a task of the log's own: a caller may be destroyed while it waits.
Task<Status> KeptLog::open() {
  if (log_ && !opening_) co_return Status();
  if (!std::exchange(opening_, true)) tasks_.spawn(open_once());
  while (opening_) co_await opened_.wait();
  co_return opening_outcome_;
}

Task<void> KeptLog::open_once() {
  opening_outcome_ = co_await open_files();
  if (!opening_outcome_) log_.reset();
  opening_ = false;
  opened_.wake_all();
}

Task<Status> KeptLog::open_files() {
  if (removed_) co_await removed_->wait();
  CO_TRY(log_, co_await SegmentedLog::open(files_, executor_, options_));
  reserve().note_opened(log_->stored_bytes());
  // The group's snapshot came from elsewhere, and the process ended before the files had followed it.
  const bool reset_unfinished = expected_first_ > expected_last_ && log_->start() < expected_last_.value;
  if (reset_unfinished && !options_.defects.has(defect::leave_reset_unfinished))
    CO_TRY_STATUS(co_await log_->reset(expected_last_.value));
  if (log_->end() < expected_last_.value)
    co_return fail(ErrorCode::corrupt, "{} ends at entry {}, and had {}", options_.directory, log_->end(),
                   expected_last_);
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
  co_return checked(co_await read_batches(record, max_bytes));
}

Task<Result<std::vector<KeptLog::Batch>>> KeptLog::read_batches(uint64_t record, uint64_t max_bytes) {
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

Task<Result<Buffer>> KeptLog::read_entry(LogIndex index) {
  CO_TRY_STATUS(checked(co_await open()));
  while (changing_ && log_->end() < std::min(index, applied_).value) co_await written_.wait();
  CO_TRY(const auto stored, checked(co_await log_->read(index.value - 1, {.max_bytes = 1, .before = applied_.value})));
  if (stored->batches.empty()) co_return fail(ErrorCode::not_found, "entry {} is not there", index);
  co_return decode_stored(stored->buffer, stored->batches.front()).payload;
}

Task<Result<KeptLog::SegmentStart>> KeptLog::segment_start(uint64_t record) {
  CO_TRY_STATUS(co_await open());
  CO_TRY(const auto holder, checked(co_await log_->find_ordinal(record)));
  if (!holder) co_return SegmentStart{.index = first_, .record = first_record_};
  const SegmentedLog::SegmentStart start = log_->segment_start(holder->offset);
  CO_TRY(const auto first, checked(co_await log_->locate(start.offset, {.max_bytes = 1})));
  if (first.empty()) co_return fail(ErrorCode::not_found, "record {} is gone", record);
  co_return SegmentStart{
      .index = LogIndex{start.offset + 1}, .record = first.front().batch.ordinal, .bytes_before = start.bytes_before};
}

Task<Result<std::optional<KeptLog::Batch>>> KeptLog::find_time(int64_t timestamp_ms) {
  CO_TRY_STATUS(co_await open());
  CO_TRY(const auto found, checked(co_await log_->find_time(timestamp_ms)));
  if (!found || found->offset >= applied_.value) co_return std::optional<Batch>();
  co_return Batch{LogIndex{found->offset + 1}, found->ordinal, found->timestamp_ms, {}};
}

void KeptLog::scrub(LogIndex from, Callback<LogIndex> done) { run(check_entries(from), std::move(done)); }

Task<Result<LogIndex>> KeptLog::check_entries(LogIndex from) {
  CO_TRY_STATUS(checked(co_await open()));
  uint64_t place = from.value - 1;
  for (uint64_t bytes = 0; bytes < window_bytes;) {
    place = std::max(place, log_->start());
    CO_TRY(const auto read, checked(co_await log_->read(place, {.max_bytes = window_bytes - bytes})));
    // A log that is written all the time has new entries after every pause.
    if (read->batches.empty() || read->next >= log_->end()) co_return LogIndex{};
    bytes += read->buffer.size();
    place = read->next;
  }
  co_return LogIndex{place + 1};
}

void KeptLog::cut_before(uint64_t record) {
  cut_record_ = std::max(cut_record_, record);
  cut_wanted_ = true;
  if (!std::exchange(cutting_, true)) tasks_.spawn(carry_out_cuts());
}

void KeptLog::cut_before(LogIndex index) {
  cut_index_ = std::max(cut_index_, index);
  cut_before(cut_record_);
}

Task<void> KeptLog::carry_out_cuts() {
  // One that fails is tried again by the next call.
  while (std::exchange(cut_wanted_, false)) (void)checked(co_await cut());
  cutting_ = false;
}

Task<Status> KeptLog::cut() {
  CO_TRY_STATUS(co_await open());
  CO_TRY(const auto found, co_await log_->find_ordinal(cut_record_));
  if (!found && cut_index_ <= first_) co_return Status();
  const uint64_t wanted = std::max(found ? found->offset : 0, cut_index_.value - 1);
  // Entries that no snapshot covers are read or appended again when the group starts.
  if (wanted > released_.value && on_cut_waits_) on_cut_waits_();
  const uint64_t place = std::min(wanted, released_.value);
  if (place <= log_->start()) co_return co_await note_start();
  CO_TRY_STATUS(co_await log_->truncate_before(place));
  if (std::exchange(damage_, std::nullopt) && on_damage_) on_damage_();
  co_return co_await note_start();
}

Task<Result<uint64_t>> KeptLog::end_of_expired(SegmentedLog::Retention retention) {
  CO_TRY_STATUS(co_await open());
  CO_TRY(const uint64_t place, checked(co_await log_->end_of_expired(retention)));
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
  bool found = false;
  Status opened = checked(co_await open());
  if (opened && first >= first_) {
    auto read = checked(co_await log_->read(first.value - 1, {.max_bytes = window_bytes, .before = covered_.value}));
    if (read && !(*read)->batches.empty()) {
      Window window{first, {}};
      for (const auto& batch : (*read)->batches) window.entries.push_back(decode_stored((*read)->buffer, batch));
      found = true;
      windows_.push_front(std::move(window));
      if (windows_.size() > windows_most) windows_.pop_back();
    }
  }
  reading_ = false;
  // After damage Raft would ask again at once, and without end.
  if (on_readable_ && (found || !damage_)) on_readable_();
}

}  // namespace asterism::group
