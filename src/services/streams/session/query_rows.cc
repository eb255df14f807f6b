#include "services/streams/session/query_rows.h"

#include <algorithm>

#include "engine/runtime/timeout.h"
#include "services/streams/dataflow/answer.h"
#include "services/streams/flow/row_list.h"
#include "services/streams/parquet/division.h"
#include "services/streams/parquet/join_filters.h"
#include "services/streams/session/recursion_reader.h"
#include "services/streams/session/system_relations.h"
#include "services/streams/sql/terms.h"
#include "services/streams/types/work_meter.h"

namespace asterism::streams::session {

namespace {

struct OpenInput {
  size_t place = 0;  // in Plan::inputs
  bool is_source = false;
  int64_t relation_rows = 0;
  std::unique_ptr<RowReader> reader{};     // null after the last page
  decltype(RowReader::divided) divided{};  // until it has replaced the reader
};

struct InputPage {
  size_t place = 0;
  RowReader::Page page;
};

/// All that a computation touches. It keeps the query's turn until a computation that nobody awaits has ended too.
struct QueryWork {
  std::shared_ptr<const Query> query;
  uint64_t bytes_max = small_query_bytes_max, work_max = small_query_work_max;
  std::shared_ptr<ScratchFolder> scratch{};
  std::shared_ptr<Semaphore> turns{};
  Semaphore::Permit turn{};
  std::shared_ptr<parquet::JoinFilters> filters{};  // may be null
  std::optional<Answer> answer{};
  bool is_finished = false;
  Rows taken{};
  bool has_taken_all = false;  // until the answer gets another page

  SqlStatus feed(std::span<const InputPage> pages, bool are_last) {
    if (!answer) {
      Observer observer;
      if (filters != nullptr) observer = std::bind_front(&parquet::JoinFilters::observe, filters);
      answer.emplace(query->plan, Answer::Options{.order = query->order,
                                                  .visible_columns = query->columns.size(),
                                                  .bytes_max = bytes_max,
                                                  .scratch = scratch.get(),
                                                  .inputs_only_append = true,
                                                  .work_max = work_max,
                                                  .observer = std::move(observer)});
    }
    for (const InputPage& each : pages) TRY_STATUS(answer->add(each.place, each.page.rows, each.page.is_last));
    is_finished = are_last || answer->is_complete();
    return is_finished ? answer->finish() : SqlStatus();
  }

  /// Gives the input's filters to the answer, or to the Input::at_files that it returns.
  std::shared_ptr<const Plan> filter_input(size_t input) {
    const std::shared_ptr<const Plan>& whole = query->plan.inputs[input].at_files;
    const std::shared_ptr<Plan> part = whole != nullptr ? std::make_shared<Plan>(*whole) : nullptr;
    for (parquet::JoinFilters::Filter& filter : filters->take_filters(input)) {
      if (std::holds_alternative<op::Map>(query->plan.operators[filter.map].does))
        answer->add_conditions(filter.map, filter.conditions);
      else
        sql::append_all(std::get<op::Map>(part->operators[1].does).conditions, std::move(filter.conditions));
    }
    return part;
  }

  SqlStatus take_batch() {
    for (size_t bytes = 0; bytes < batch_bytes;) {
      // One at a time, because the Answer holds many copies of a large row as one.
      Rows one = answer->take(1);
      has_taken_all = one.empty();
      if (has_taken_all) break;
      bytes += memory_of(one[0]);
      taken.push_back(std::move(one[0]));
    }
    return answer->status();
  }

  void drop_rows() {
    answer.reset();
    filters.reset();
    query.reset();
  }
};

/// Whoever drops the work last, its rows are freed and its files removed on another thread.
std::shared_ptr<QueryWork> share_large_work(Context& context, QueryWork work) {
  const auto destroy = [port = std::weak_ptr(context.compute_while_open)](QueryWork* last) {
    std::unique_ptr<QueryWork> owned(last);
    const std::shared_ptr<Compute*> threads = port.lock();
    if (threads == nullptr || !owned->answer) return;
    (*threads)->run(0s, [dropped = std::move(owned)] { dropped->drop_rows(); }, [](const Status&) {});
  };
  return {new QueryWork(std::move(work)), destroy};
}

bool keeps_no_state(const Query& query) {
  return query.order.empty() && std::ranges::all_of(query.plan.operators, [](const Operator& each) {
           if (const auto* timed = std::get_if<op::Timed>(&each.does)) return !timed->delays();
           if (const auto* top = std::get_if<op::Top>(&each.does)) return top->order.empty() && top->partition.empty();
           return !std::holds_alternative<op::Join>(each.does) && !std::holds_alternative<op::Aggregate>(each.does) &&
                  !std::holds_alternative<op::Values>(each.does) && !std::holds_alternative<op::Window>(each.does);
         });
}

bool is_about_size(const SqlError& error) {
  return error.state == sqlstate::out_of_memory || error.state == sqlstate::program_limit_exceeded;
}

class QueryRows final : public RowSource {
 public:
  QueryRows(Context& context, std::shared_ptr<const Query> query, std::vector<OpenInput> inputs,
            std::shared_ptr<parquet::JoinFilters> filters)
      : context_(context),
        query_(std::move(query)),
        inputs_(std::move(inputs)),
        filters_(std::move(filters)),
        ready_(context) {}

  /// Runs a small query to its end on the core. Any other one waits for its turn, and takes its first pages.
  Task<SqlStatus> start(bool is_large) {
    std::vector<InputPage> pages;
    size_t bytes = 0;
    // A recursion computes while it is read, so it needs a turn first, and must not run ahead of a LIMIT.
    if (std::ranges::count(query_->plan.inputs, Input::Part::recursion, &Input::part) > 0) bytes = SIZE_MAX;
    // The filters of an input need the keys of the earlier ones. An empty page lets VALUES yield theirs.
    if (filters_ != nullptr) {
      pages.emplace_back();
      bytes = SIZE_MAX;
    }
    while (!has_read_all() && bytes <= small_input_bytes_max) {
      CO_TRY(pages.emplace_back(), co_await read_page());
      bytes += sizeof(InputPage);
      for (const Change& change : pages.back().page.rows) bytes += memory_of(change.row);
    }
    if (!is_large && bytes <= small_input_bytes_max) {
      work_ = std::make_shared<QueryWork>(QueryWork{.query = query_});
      const std::optional<SqlStatus> fed = co_await try_on_core([&] { return work_->feed(pages, true); });
      if (fed && fed->has_value()) co_return take_on_core();
      if (fed && !is_about_size(fed->error())) co_return *fed;
    }
    CO_TRY_STATUS(co_await wait_for_turn());
    co_return co_await feed(std::move(pages));
  }

  Task<SqlResult<Rows>> next(uint64_t rows_max) override {
    while (ready_.empty() && work_ != nullptr) {
      if (!work_->has_taken_all) {
        CO_TRY_STATUS(co_await take_rows());
        continue;
      }
      std::vector<InputPage> pages;
      CO_TRY(pages.emplace_back(), co_await read_page());
      CO_TRY_STATUS(co_await feed(std::move(pages)));
    }
    co_return ready_.pop(rows_max);
  }

 private:
  bool has_read_all() const { return reading_ == inputs_.size(); }

  /// With filters, the input that is expected to yield the fewest rows comes next.
  Task<SqlStatus> begin_input() {
    const auto part =
        std::make_shared<std::shared_ptr<const Plan>>(query_->plan.inputs[inputs_[reading_].place].at_files);
    if (work_ != nullptr && work_->filters != nullptr) {
      const std::span unread = std::span(inputs_).subspan(reading_);
      const auto rows_of = [&](const OpenInput& input) { return work_->filters->expected_rows(input.place); };
      const auto least = std::ranges::min_element(unread, {}, rows_of);
      std::rotate(unread.begin(), least, least + 1);
      auto job = [work = work_, part, place = unread[0].place] {
        *part = work->filter_input(place);
        return SqlStatus();
      };
      CO_TRY_STATUS(co_await run_job(std::move(job)));
    }
    OpenInput& input = inputs_[reading_];
    const auto divided = std::exchange(input.divided, nullptr);
    if (*part != nullptr) input.reader = divided(*part);
    co_return SqlStatus();
  }

  Task<SqlResult<InputPage>> read_page() {
    ASSERT(!has_read_all());
    if (!std::exchange(has_begun_input_, true)) CO_TRY_STATUS(co_await begin_input());
    OpenInput& input = inputs_[reading_];
    CO_TRY(RowReader::Page page, co_await input.reader->next());
    if (page.is_last) {
      input.reader.reset();
      ++reading_;
      has_begun_input_ = false;
    }
    co_return InputPage{.place = input.place, .page = std::move(page)};
  }

  Task<SqlStatus> wait_for_turn() {
    // The catalog is small, and psql's \d must not wait for open cursors.
    const std::vector<Input>& read = query_->plan.inputs;
    const bool reads_catalog = !read.empty() && std::ranges::all_of(read, is_system, &Input::relation);
    const bool is_scan = reads_catalog || keeps_no_state(*query_);
    work_ = share_large_work(context_, {.query = query_,
                                        .bytes_max = context_.query_bytes,
                                        .work_max = StepLimits().work_max,
                                        .scratch = context_.scratch,
                                        .turns = is_scan ? context_.scans : context_.large_queries,
                                        .filters = std::move(filters_)});
    Result<Semaphore::Permit> turn = co_await with_timeout(query_wait_max, as_result(work_->turns->acquire()));
    if (!turn)
      co_return sql_error(sqlstate::configuration_limit_exceeded,
                          "too many large queries and cursors are open on this node; try again later");
    work_->turn = std::move(*turn);
    context_.scratch->keep_free(context_.disk_bytes_of_others());
    co_return SqlStatus();
  }

  Task<SqlStatus> feed(std::vector<InputPage> pages) {
    auto job = [work = work_, owned = std::move(pages), are_last = has_read_all()]() mutable {
      // The pages are freed here and not on the core.
      return work->feed(std::exchange(owned, {}), are_last);
    };
    CO_TRY_STATUS(co_await run_job(std::move(job)));
    if (work_->is_finished) {
      inputs_.clear();
      reading_ = 0;
    }
    co_return co_await take_rows();
  }

  /// A query that fails or is cancelled gives up its turn and its files at once, although its portal may stay.
  Task<SqlStatus> run_job(std::move_only_function<SqlStatus()> job) {
    std::shared_ptr<QueryWork> work = std::move(work_);
    CO_TRY_STATUS(co_await compute(context_, std::move(job)));
    work_ = std::move(work);
    co_return SqlStatus();
  }

  /// Takes a batch ahead, so that a query with few rows ends its turn without waiting for its client.
  Task<SqlStatus> take_rows() {
    if (!work_->answer->reads_files()) co_return take_on_core();
    auto job = [work = work_] { return work->take_batch(); };
    CO_TRY_STATUS(co_await run_job(std::move(job)));
    co_return queue_taken();
  }

  SqlStatus take_on_core() {
    TRY_STATUS(work_->take_batch());
    return queue_taken();
  }

  SqlStatus queue_taken() {
    for (Row& row : work_->taken) TRY_STATUS(ready_.push(std::move(row)));
    work_->taken.clear();
    if (work_->is_finished && work_->has_taken_all) work_.reset();
    return {};
  }

  Context& context_;
  std::shared_ptr<const Query> query_;
  std::vector<OpenInput> inputs_;                  // in the order of reading
  std::shared_ptr<parquet::JoinFilters> filters_;  // until the work has them
  size_t reading_ = 0;
  bool has_begun_input_ = false;
  std::shared_ptr<QueryWork> work_;  // null once its last row is taken
  RowQueue ready_;
};

/// Gives stored rows all columns of their table.
class WideningReader final : public RowReader {
 public:
  WideningReader(std::shared_ptr<const Relation> table, std::unique_ptr<RowReader> stored)
      : table_(std::move(table)), stored_(std::move(stored)) {}

  Task<SqlResult<Page>> next() override {
    CO_TRY(Page page, co_await stored_->next());
    for (Change& change : page.rows) set_width(*table_, table_->columns.size(), change.row);
    co_return page;
  }

 private:
  std::shared_ptr<const Relation> table_;
  std::unique_ptr<RowReader> stored_;
};

bool is_buffered(const WriteBuffer& buffer, const Input& input) {
  return input.part == Input::Part::rows && buffer.has(input.relation);
}

/// A join keeps nothing of its last side, so the large inputs come last. Sources count as the largest.
void order_inputs(const Relations& relations, const Plan& plan, std::vector<OpenInput>& inputs) {
  if (inputs.size() < 2) return;
  for (const auto& [name, relation] : relations) {
    if (relation->kind != Relation::Kind::source) continue;
    for (OpenInput& input : inputs)
      if (plan.inputs[input.place].relation == relation->id) input.is_source = true;
  }
  std::ranges::sort(inputs, {}, [&](const OpenInput& input) {
    const Input& read = plan.inputs[input.place];
    return std::tuple(input.is_source, read.prefix.empty() && read.among.empty(), input.relation_rows, input.place);
  });
}

parquet::InputFacts facts_of(const Schema& schema, const Input& input, const RowReader& reader) {
  constexpr double unknown_rows = 1e9;
  const Entry* entry = schema.find(input.relation);
  const bool is_divided = reader.divided != nullptr;
  const bool is_stored = entry != nullptr && entry->is_stored();
  const bool is_parquet = entry != nullptr && entry->reads_parquet();
  const bool is_looked_up = !is_divided && (!input.prefix.empty() || !input.among.empty());
  const bool is_source = !is_stored && input.part == Input::Part::rows && !is_system(input.relation);
  // A snapshot that a transaction holds has no counts.
  const bool is_uncounted = !is_parquet && (is_source || (is_divided && reader.relation_rows == 0));
  const double rows = is_uncounted ? unknown_rows : static_cast<double>(reader.relation_rows);
  return {.rows = is_looked_up ? 1 : rows,
          .is_divided = is_divided,
          .is_repeatable = is_divided && (is_stored || is_parquet)};
}

/// A query with as much of its work at the rows of its inputs as can be.
struct DividedQuery {
  void divide(std::vector<parquet::InputFacts> facts) {
    if (parquet::may_filter_joins(query.plan)) {
      originals = parquet::separate_scans(query.plan, facts);
      for (size_t input = facts.size(); input < originals.size(); ++input) facts.push_back(facts[originals[input]]);
      filters = std::make_shared<parquet::JoinFilters>(query.plan, facts);
    }
    for (size_t input = 0; input < facts.size(); ++input) {
      if (!facts[input].is_divided) continue;
      const std::optional<uint32_t> grown = parquet::divide_at_files(query.plan, input);
      if (grown && filters != nullptr) filters->note_insertion(*grown);
    }
  }

  Query query;
  std::vector<size_t> originals;  // of separate_scans()
  std::shared_ptr<parquet::JoinFilters> filters;
};

/// Opens the inputs of a query, and those of its recursions, by one call of the database: so they share its snapshots.
class InputOpener {
 public:
  InputOpener(Context& context, const Requester& requester, const Binding& binding, const WriteBuffer& buffer)
      : context_(context), requester_(requester), binding_(binding), buffer_(buffer) {}

  /// By Plan::inputs.
  Task<SqlResult<RowReaders>> open(const Plan& plan) {
    collect(plan);
    if (reads_system_) CO_TRY_STATUS(co_await context_.database.sync());
    schema_ = context_.database.schema(requester_);
    if (!stored_.empty()) {
      CO_TRY(stored_readers_, co_await context_.database.read(requester_, std::move(stored_)));
    }
    co_return co_await readers_of(plan);
  }

 private:
  void collect(const Plan& plan) {
    for (const Input& input : plan.inputs) {
      if (input.recursion != nullptr) collect(input.recursion->plan);
      reads_system_ |= is_system(input.relation);
      if (input.part == Input::Part::recursion || is_system(input.relation)) continue;
      Input& read = stored_.emplace_back(input);
      if (!is_buffered(buffer_, input)) continue;
      // The transaction's changes are matched with whole rows, and with all of the prefix.
      read.needed.assign(input.needed.size(), true);
      read.least = read.greatest = Null();
    }
  }

  Task<SqlResult<RowReaders>> readers_of(const Plan& plan) {
    RowReaders readers;
    for (const Input& input : plan.inputs) {
      std::unique_ptr<RowReader>& reader = readers.emplace_back();
      if (input.recursion != nullptr) {
        CO_TRY(RowReaders nested, co_await readers_of(input.recursion->plan));
        reader = recursion_reader(context_, input.recursion, std::move(nested));
      } else if (is_system(input.relation)) {
        CO_TRY(reader, co_await read_system_relation(context_, requester_, binding_, input));
      } else if (!input.is_of_own_recursion()) {
        CO_TRY(reader, co_await as_transaction_sees(input, std::move(stored_readers_[next_stored_++])));
      }
    }
    co_return readers;
  }

  Task<SqlResult<std::unique_ptr<RowReader>>> as_transaction_sees(const Input& input,
                                                                  std::unique_ptr<RowReader> reader) {
    const int64_t relation_rows = reader->relation_rows;
    auto divided = std::move(reader->divided);
    if (is_buffered(buffer_, input)) {
      CO_TRY(reader, co_await buffer_.overlay(input, std::move(reader)));
      divided = nullptr;
    }
    if (const Entry* table = schema_->find(input.relation);
        table != nullptr && !table->relation->added_values.empty() && input.part == Input::Part::rows)
      reader = std::make_unique<WideningReader>(table->relation, std::move(reader));
    reader->relation_rows = relation_rows;
    reader->divided = std::move(divided);
    co_return reader;
  }

  Context& context_;
  const Requester& requester_;
  const Binding& binding_;
  const WriteBuffer& buffer_;
  std::vector<Input> stored_;
  bool reads_system_ = false;
  std::shared_ptr<const Schema> schema_;
  RowReaders stored_readers_;
  size_t next_stored_ = 0;
};

}  // namespace

Task<SqlResult<std::unique_ptr<RowSource>>> open_query(Context& context, const Requester& requester,
                                                       const Binding& binding, const WriteBuffer& buffer,
                                                       std::shared_ptr<const Query> query, bool is_large) {
  InputOpener opener(context, requester, binding, buffer);
  CO_TRY(RowReaders readers, co_await opener.open(query->plan));
  const std::shared_ptr<const Schema> schema = context.database.schema(requester);
  std::vector<OpenInput> inputs;
  std::vector<parquet::InputFacts> facts;
  for (std::unique_ptr<RowReader>& reader : readers) {
    facts.push_back(facts_of(*schema, query->plan.inputs[inputs.size()], *reader));
    auto divided = std::move(reader->divided);
    inputs.push_back({.place = inputs.size(),
                      .relation_rows = reader->relation_rows,
                      .reader = std::move(reader),
                      .divided = std::move(divided)});
  }
  std::shared_ptr<parquet::JoinFilters> filters;
  if (std::ranges::any_of(facts, &parquet::InputFacts::is_divided)) {
    const auto divided = std::make_shared<DividedQuery>();
    auto job = [divided, query, facts] {
      divided->query = *query;
      divided->divide(facts);
      return SqlStatus();
    };
    CO_TRY_STATUS(co_await compute(context, std::move(job)));
    for (size_t place = inputs.size(); place < divided->originals.size(); ++place) {
      const OpenInput& original = inputs[divided->originals[place]];
      inputs.push_back({.place = place, .relation_rows = original.relation_rows, .divided = original.divided});
    }
    query = std::shared_ptr<const Query>(divided, &divided->query);
    filters = std::move(divided->filters);
  }
  order_inputs(schema->by_name, query->plan, inputs);
  auto rows = std::make_unique<QueryRows>(context, std::move(query), std::move(inputs), std::move(filters));
  CO_TRY_STATUS(co_await rows->start(is_large));
  co_return std::move(rows);
}

}  // namespace asterism::streams::session
