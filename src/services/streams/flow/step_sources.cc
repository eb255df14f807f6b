#include "services/streams/flow/step_sources.h"

#include <deque>

#include "services/streams/dataflow/graph.h"
#include "services/streams/flow/exactness.h"
#include "services/streams/flow/layout.h"
#include "services/streams/flow/row_blocks.h"
#include "services/streams/flow/row_list.h"
#include "services/streams/flow/step_lookups.h"
#include "services/streams/flow/summary.h"
#include "services/streams/flow/watermarks.h"
#include "services/streams/source/record_decoder.h"

namespace asterism::streams {

namespace {

using StepView = StepState::Stored;
using Records = std::span<const TopicAccess::Record>;

/// The input of a view that reads a source.
struct SourceReader {
  StepView* view = nullptr;
  size_t input = 0;

  proto::InputProgress& progress() const { return view->input(input); }
  std::pair<RelationId, size_t> place() const { return {view->entry->relation->id, input}; }
};

std::vector<bool> needed_by(const std::vector<SourceReader>& readers) {
  std::vector<bool> needed;
  for (const SourceReader& reader : readers) add_needed(reader.view->plan().inputs[reader.input], needed);
  return needed;
}

class SourceStep {
 public:
  SourceStep(const StepOrder& order, StepState& state) : order_(order), news_(order.news), state_(state) {}

  SqlStatus run() {
    if (order_.lacks_disk) return delete_dropped();
    fail_views();
    note_refusals();
    // It comes first, while the snapshot has all rows of what is scanned.
    TRY_STATUS(scan_stored_input());
    TRY_STATUS(state_.pass({}));
    add_partitions();
    if (news_.file) TRY_STATUS(read_file_page(*news_.file));
    if (news_.behind) {
      WavePace pace = new_pace();
      TRY_STATUS(read_topic_page(*news_.behind, order_.bytes_wanted(), pace));
    }
    TRY_STATUS(read_summaries(news_.summaries_behind));
    TRY_STATUS(read_summaries(news_.live_summaries));
    const size_t live_bytes_wanted = state_.bytes() + order_.bytes_wanted();
    WavePace live_pace = new_pace();
    for (const SourceNews::TopicPage& page : news_.live) {
      TRY_STATUS(read_topic_page(page, live_bytes_wanted, live_pace));
      if (!has_room(live_bytes_wanted, live_pace)) break;
    }
    mark_filled();
    return delete_dropped();
  }

 private:
  const Entry& read_by(const StepView& view, size_t input) const {
    return *state_.schema.find(view.plan().inputs[input].relation);
  }

  WavePace new_pace() const { return {order_.writers, order_.wave_rows}; }

  /// One row can cost a window function or an ordered aggregate as much as a full wave does. Waves that are sized by
  /// the clock would shrink to that one row, and take quadratic time.
  size_t wave_rows_for(std::span<const SourceReader> readers, const WavePace& pace) const {
    const auto needs_full_waves = [](const SourceReader& reader) {
      return std::ranges::any_of(reader.view->plan().operators, keeps_partitions);
    };
    return std::ranges::any_of(readers, needs_full_waves) ? order_.wave_rows : pace.rows();
  }

  /// After a wave has passed a limit, each kind of work has one wave.
  bool has_room(size_t bytes, const WavePace& pace) const {
    return state_.bytes() < bytes && order_.wave_rows == wave_rows_max && pace.has_time();
  }

  void fail_views() {
    for (auto& [id, view] : state_.views) {
      for (const Input& input : view.plan().inputs) {
        const auto read = state_.views.find(input.relation);
        if (read != state_.views.end() && read->second.has_failed())
          state_.fail_view(view, fmt::format("it reads view {}, which has failed", read->second.entry->relation->name));
      }
    }
  }

  void note_refusals() {
    for (auto& [id, view] : state_.views) {
      const auto refusal = news_.refusals.find(view.store());
      if (refusal == news_.refusals.end()) continue;
      const bool is_noted = view.progress.has_refused_entry() && view.progress.refused_entry() >= refusal->second.entry;
      if (is_noted) continue;
      view.progress.set_refused_entry(refusal->second.entry);
      state_.add_errors(view, {{.row = refusal->second.error}});
    }
  }

  /// The views take turns.
  SqlStatus scan_stored_input() {
    std::vector<SourceReader> unread;
    for (auto& [id, view] : state_.views)
      for (size_t input = 0; input < view.plan().inputs.size() && view.takes_rows(); ++input)
        if (read_by(view, input).is_stored() && !view.input(input).is_read()) unread.push_back({&view, input});
    if (unread.empty()) return {};
    const SourceReader reader = unread[order_.version % unread.size()];
    // The first wave starts views, whose rows the snapshot would lack.
    const bool are_started = std::ranges::all_of(state_.views, [](const auto& each) { return each.second.is_started; });
    const bool scans_table = read_by(*reader.view, reader.input).is_table();
    if (!are_started && !scans_table) return {};
    const size_t bytes_wanted = order_.bytes_wanted();
    WavePace pace = new_pace();
    do {
      TRY_STATUS(scan_wave(reader, wave_rows_for({&reader, 1}, pace)));
      pace.end_wave();
    } while (!reader.progress().is_read() && has_room(bytes_wanted, pace) && scanned_bytes_ < bytes_wanted);
    return {};
  }

  SqlStatus scan_wave(SourceReader reader, size_t rows_max) {
    const Bytes prefix = layout::rows(read_by(*reader.view, reader.input).definition.store());
    Changes rows;
    Status decoded;
    std::optional<Bytes> next;
    const auto take = [&](BytesView key, BytesView value) {
      key.remove_prefix(prefix.size());
      if (rows.size() == rows_max || (!rows.empty() && scanned_bytes_ >= order_.bytes_wanted())) {
        next = key;
        return false;
      }
      scanned_bytes_ += key.size() + value.size();
      Result<Change> row = read_stored_row(key, value);
      if (row)
        rows.push_back(std::move(*row));
      else
        decoded = fail(row.error());
      return row.has_value();
    };
    state_.blame(*reader.view);
    TRY_STATUS(scan_unpacked(state_.overlay, prefix + reader.progress().scanned_to(), after_prefix(prefix), take));
    TRY_STATUS(decoded);
    reader.progress().set_is_read(!next);
    reader.progress().set_scanned_to(next.value_or(""));
    return state_.pass({.fed = {{reader.place(), rows}}});
  }

  void add_partitions() {
    for (auto& [id, view] : state_.views) {
      for (size_t input = 0; input < view.plan().inputs.size() && view.takes_rows(); ++input) {
        const auto topic = news_.topics.find(view.plan().inputs[input].relation);
        if (topic == news_.topics.end()) continue;
        proto::InputProgress& progress = view.input(input);
        progress.set_topic_id(topic->second.id);
        while (std::cmp_less(progress.partitions_size(), topic->second.ends.size())) progress.add_partitions();
      }
    }
  }

  /// `readers` all read the source.
  SqlStatus pass_records(const Entry& source, RecordDecoder& decoder, const RecordPage& page, Records records,
                         const std::vector<SourceReader>& readers) {
    const RecordDecoder::Decoded decoded = decoder.decode(page, records);
    std::deque<Changes> timely;
    StepState::Wave wave;
    for (const SourceReader& reader : readers) {
      proto::Progress& progress = reader.view->progress;
      progress.set_records(progress.records() + records.size());
      state_.add_errors(*reader.view, decoded.errors);
      wave.fed[reader.place()] = decoded.rows;
      std::optional<Changes> rows =
          timely_rows(source, decoded.rows, page.partition, reader.progress(), order_.defects);
      if (!rows) continue;
      progress.set_late_rows(progress.late_rows() + decoded.rows.size() - rows->size());
      wave.fed[reader.place()] = timely.emplace_back(std::move(*rows));
    }
    return state_.pass(std::move(wave));
  }

  SqlStatus read_file_page(const SourceNews::FilePage& file) {
    const std::vector<SourceReader> readers{{&state_.views.at(file.view), file.input}};
    if (!readers[0].view->takes_rows()) return {};
    const Entry& source = read_by(*readers[0].view, file.input);
    proto::InputProgress& progress = readers[0].progress();
    progress.set_digest(file.digest);
    RecordDecoder decoder(source, needed_by(readers));
    Records rest = file.page.records;
    WavePace pace = new_pace();
    do {
      const Records wave = rest.first(std::min(rest.size(), wave_rows_for(readers, pace)));
      rest = rest.subspan(wave.size());
      const bool ends_file = rest.empty() && file.ends_file;
      progress.set_file(progress.file() + ends_file);
      progress.set_file_offset(ends_file ? 0 : rest.empty() ? file.page.next : rest.front().offset);
      progress.set_is_read(ends_file && file.is_last_file);
      TRY_STATUS(pass_records(source, decoder, file.page, wave, readers));
      pace.end_wave();
    } while (!rest.empty() && has_room(order_.bytes_wanted(), pace));
    return {};
  }

  std::vector<SourceReader> readers_at(RelationId source, int32_t partition, uint64_t offset) {
    std::vector<SourceReader> readers;
    for (auto& [id, view] : state_.views) {
      for (size_t input = 0; input < view.plan().inputs.size() && view.takes_rows(); ++input) {
        const auto& partitions = view.input(input).partitions();
        const bool reads_it = view.plan().inputs[input].relation == source && partition < partitions.size();
        if (reads_it && partitions[partition].offset() == offset) readers.push_back({&view, input});
      }
    }
    return readers;
  }

  SqlStatus read_topic_page(const SourceNews::TopicPage& read, size_t bytes_wanted, WavePace& pace) {
    const RecordPage& page = *read.page;
    const Entry& source = *state_.schema.find(read.source);
    std::vector<SourceReader> readers = readers_at(read.source, page.partition, read.from);
    // A view that is being filled begins with what the topic still has, unless it was at the partition's end before.
    for (const SourceReader& reader : readers)
      if (page.is_gap &&
          (reader.view->progress.is_filled() || reader.progress().partitions(page.partition).has_caught_up()))
        state_.fail_view(*reader.view,
                         fmt::format("topic {} has deleted offsets {} to {} of partition {} before the view read them",
                                     source.definition.source().topic(), read.from, page.next - 1, page.partition));
    std::erase_if(readers, [](const SourceReader& reader) { return reader.view->has_failed(); });
    if (readers.empty()) return {};

    RecordDecoder decoder(source, needed_by(readers));
    const Records all = records_between(page, read.from, read.until);
    Records rest = all;
    do {
      const Records wave = rest.first(std::min(rest.size(), wave_rows_for(readers, pace)));
      rest = rest.subspan(wave.size());
      TRY_STATUS(pass_records(source, decoder, page, wave, readers));
      pace.end_wave();
    } while (!rest.empty() && has_room(bytes_wanted, pace));
    const uint64_t next = rest.empty() ? std::min(page.next, read.until) : rest.front().offset;
    const Records taken = all.first(all.size() - rest.size());
    const proto::RecordMark last_record = taken.empty() ? proto::RecordMark() : mark_of(taken.back());
    for (const SourceReader& reader : readers) {
      proto::PartitionProgress& partition = *reader.progress().mutable_partitions(page.partition);
      if (page.is_gap && partition.first_offset() == partition.offset()) partition.set_first_offset(next);
      partition.set_offset(next);
      if (!taken.empty()) *partition.mutable_last_record() = last_record;
    }
    return {};
  }

  /// For each reader the number of its share. Empty unless all can take the request's pieces, since they stay together.
  std::map<std::pair<RelationId, size_t>, int> shares_at(const proto::Request::Summarize& request, uint64_t offset) {
    std::map<std::pair<RelationId, size_t>, int> shares;
    for (const SourceReader& reader : readers_at(request.source(), request.partition(), offset)) {
      const std::optional<int> share = share_of(request, reader.place().first, reader.input);
      if (!share || !takes_summaries(read_by(*reader.view, reader.input), reader.progress(), request.partition()))
        return {};
      shares[reader.place()] = *share;
    }
    return shares;
  }

  SqlStatus read_summaries(const std::vector<SourceNews::Summary>& summaries) {
    const size_t bytes_wanted = state_.bytes() + order_.bytes_wanted();
    WavePace pace = new_pace();
    for (const SourceNews::Summary& each : summaries) {
      for (const proto::Summary::Piece& piece : each.summary->pieces()) {
        if (piece.from() < each.from) continue;
        if (!has_room(bytes_wanted, pace)) return {};
        const auto shares = shares_at(*each.request, piece.from());
        if (shares.empty() || piece.next() > each.until) break;
        TRY_STATUS(take_piece(piece, each.request->partition(), shares, state_));
        pace.end_wave();
      }
    }
    return {};
  }

  bool has_caught_up(RelationId source, proto::InputProgress& progress, const Positions& positions) const {
    const auto topic = news_.topics.find(source);
    if (topic == news_.topics.end()) return false;
    bool has_all = true;
    for (int32_t number = 0; number < progress.partitions_size(); ++number) {
      proto::PartitionProgress& partition = *progress.mutable_partitions(number);
      const auto& ends = topic->second.ends;
      const std::optional<uint64_t> end =
          std::cmp_less(number, ends.size()) ? ends[static_cast<size_t>(number)] : std::nullopt;
      if (end && partition.offset() >= *end) partition.set_has_caught_up(true);
      has_all &= partition.has_caught_up() && partition.offset() == *positions.at({source, number}).rbegin();
    }
    return has_all;
  }

  void mark_filled() {
    std::vector<ViewProgress> all;
    for (const auto& [id, view] : state_.views) all.push_back({.view = view.entry, .progress = &view.progress});
    const Positions positions = positions_of(all);
    for (auto& [id, view] : state_.views) {
      if (view.progress.is_filled() || !view.takes_rows()) continue;
      bool is_filled = is_exact(view.progress) && !has_waiting_events(view.progress);
      for (size_t input = 0; input < view.plan().inputs.size(); ++input) {
        const Entry& read = read_by(view, input);
        const RelationId read_id = read.relation->id;
        is_filled &=
            read.reads_topic() ? has_caught_up(read_id, view.input(input), positions) : view.input(input).is_read();
        if (const auto other = state_.views.find(read_id); other != state_.views.end())
          is_filled &= other->second.progress.is_filled() && is_exact(other->second.progress);
      }
      view.progress.set_is_filled(is_filled);
    }
  }

  SqlStatus delete_dropped() {
    const size_t keys_max = order_.writers.wait() ? 1024 : 8192;
    size_t keys = 0, bytes = 0;
    for (const auto& [store, progress] : order_.progress) {
      if (!state_.schema.is_dropped(store)) continue;
      std::vector<OrderedMap::Change> removals;
      const auto is_full = [&] { return keys >= keys_max || bytes >= order_.bytes_wanted(); };
      const Bytes data = layout::data(store), blocks = layout::blocks(store);
      const auto remove = [&](BytesView key, BytesView value) {
        removals.push_back({.key = Bytes(key), .value = std::nullopt});
        ++keys;
        // Reading a block takes as long as reading many keys.
        bytes += key.size() + (key.starts_with(blocks) ? value.size() : 0);
        return !is_full();
      };
      TRY_STATUS(state_.overlay.scan(std::max(data, progress.cleared_to()), after_prefix(data), remove));
      proto::Progress left;
      if (is_full()) left.set_cleared_to(removals.back().key);
      removals.push_back({.key = layout::sink(store), .value = std::nullopt});
      removals.push_back({.key = layout::progress(store),
                          .value = is_full() ? std::optional(left.SerializeAsString()) : std::nullopt});
      TRY_STATUS(state_.overlay.apply(removals));
      if (is_full()) break;
    }
    return {};
  }

  const StepOrder& order_;
  const SourceNews& news_;
  StepState& state_;
  size_t scanned_bytes_ = 0;
};

}  // namespace

SqlStatus read_sources(const StepOrder& order, StepState& state) { return SourceStep(order, state).run(); }

}  // namespace asterism::streams
