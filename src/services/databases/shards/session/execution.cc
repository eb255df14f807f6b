#include "services/databases/shards/session/execution.h"

#include "engine/base/contains.h"
#include "services/databases/shards/session/row_transfers.h"
#include "services/databases/shards/session/text_work.h"

namespace asterism::databases::shards {

namespace {

/// The types of the answers that the client gets: of a statement, and of its further parts.
constexpr std::string_view all_answers = "TnDNSGHdc", further_answers = "DN";

std::string name_on_server(uint64_t id) { return id == 0 ? "" : fmt::format("asterism {}", id); }

bool is_copy(const Call& call) { return call.prepared.statement.root.kind() == "CopyStmt"; }

std::vector<uint32_t> types_in(const Piece& piece, const Call& call) {
  const std::vector<uint32_t>& given = call.prepared.inferred;
  std::vector<uint32_t> types;
  for (const size_t index : piece.parameters) types.push_back(index < given.size() ? given[index] : 0);
  return types;
}

/// The parts of a statement run one after the other, so none can be suspended.
Status check_no_row_limit(const Call& call) {
  if (call.rows_max == 0 || !call.prepared.statement.root["returningList"]) return {};
  return refusal("fetching only some rows of a write to several shards", "Fetch all rows.");
}

}  // namespace

bool PreparedStatement::may_return_rows() const {
  constexpr std::string_view kinds[] = {"SelectStmt",       "ExplainStmt", "FetchStmt",
                                        "VariableShowStmt", "ExecuteStmt", "CallStmt"};
  return contains(kinds, statement.root.kind()) || statement.root["returningList"];
}

Arguments Call::arguments() const {
  if (bind == nullptr) return {};
  return {.parameters = bind->parameters, .types = prepared.inferred};
}

Task<Result<ShardedDatabase::LayoutView>> Execution::current_layout() {
  SessionShards::Deeds& deeds = shards_.deeds;
  if (!deeds.has_defined) co_return co_await shards_.database.layout();
  if (deeds.own_layout) co_return deeds.own_layout;
  CO_TRY(const Reply described, co_await shards_.link(0)->ask("SELECT pg_shards.layout(0)"));
  Result<Layout> layout = Layout::parse(described.value());
  if (!layout) co_return sql_error(state::shard_unavailable, layout.error().message);
  deeds.own_layout = std::make_shared<Layout>(std::move(*layout));
  co_return deeds.own_layout;
}

std::vector<size_t> Execution::shards_on(const Route& route, const Plan& plan) const {
  if (route.way == Way::one_shard) return {route.shard};
  if (route.way == Way::gather && plan.is_only_explained) return {shards_.gatherer()};
  if (route.way == Way::refused || route.way <= Way::any_shard || plan.is_only_explained) return {};
  std::vector<size_t> all = all_shards(shards_);
  if (route.way == Way::gather || (route.way == Way::insert_selection && plan.selection->gathers()))
    all.push_back(shards_.gatherer());
  return all;
}

Task<Result<Plan>> Execution::make_plan(const Statement& statement, ShardedDatabase::LayoutView layout) {
  auto work = [statement, layout, temporary = temporary_] {
    return Result<Plan>(plan_statement(statement, *layout, temporary));
  };
  return work_on_text(shards_.database.context.compute, statement.text.size(), std::move(work));
}

/// Opening a link takes time, and may show that the layout is stale.
Task<Result<Route>> Execution::choose_route(const Call& call) {
  PreparedStatement& prepared = call.prepared;
  const auto known_layout = [&]() -> const ShardedDatabase::LayoutView& {
    return shards_.deeds.has_defined ? shards_.deeds.own_layout : shards_.database.known_layout();
  };
  while (true) {
    ShardedDatabase::LayoutView layout = known_layout();
    if (!layout) {
      CO_TRY(layout, co_await current_layout());
    }
    if (prepared.layout != layout || prepared.temporary_changes != temporary_changes_) {
      CO_TRY(prepared.plan, co_await make_plan(prepared.statement, layout));
    }
    prepared.layout = layout;
    prepared.temporary_changes = temporary_changes_;
    shards_.route_by(layout);
    const Route route = route_of(prepared.plan, call.arguments(), layout->map);
    CO_TRY_STATUS(co_await shards_.open(shards_on(route, prepared.plan)));
    if (known_layout() != layout) continue;
    if (shards_.begin_use(used_by(route))) co_return route;
    co_await shards_.database.gate_changed.wait();
  }
}

ShardSet Execution::used_by(const Route& route) const {
  if (route.way == Way::refused) return {};
  if (route.way == Way::any_shard) return ShardSet().set(shards_.nearest());
  if (route.way == Way::first_shard || route.way == Way::one_shard) return ShardSet().set(route.shard);
  return ShardSet().set();
}

void Execution::count_load(size_t shard, const KeyTerm* key, const Call& call) {
  group::KeySampler& load = shards_.database.load_of(shard);
  if (!load.takes_next()) return;
  std::optional<std::string> text;
  if (key != nullptr) text = key->text_with(call.arguments());
  load.add(text, shards_.database.context.executor.now());
}

void Execution::count_loads(const Route& route, const Call& call) {
  const Plan& plan = call.prepared.plan;
  // Those of divided rows are counted with their pieces.
  if (!plan.reads_data || route.way == Way::insert_rows) return;
  const ShardSet used = used_by(route);
  for (size_t shard = 0; shard < shards_.count(); ++shard)
    if (used[shard]) count_load(shard, route.way == Way::one_shard ? plan.keys.data() : nullptr, call);
}

Task<Result<Outcome>> Execution::run(const Call& call) {
  CO_TRY(const Route route, co_await choose_route(call));
  const Plan& plan = call.prepared.plan;
  if (route.way == Way::refused) co_return fail(plan.refusal);
  if (plan.reads_last_value && !has_last_value_)
    co_return refusal("currval() or lastval() after a write to another shard than the first",
                      "Use INSERT … RETURNING.");
  if (!call.is_last && route.way != Way::maintenance) shards_.need_transaction();
  count_loads(route, call);
  CO_TRY(const Outcome outcome, co_await follow(route, call));
  if (plan.is_explained && !outcome.is_suspended && call.rows_max == 0) explain_route(route);
  if (!plan.writes) co_return outcome;
  const size_t temporary_before = temporary_.size();
  note_temporary_names(call.prepared.statement, temporary_);
  temporary_changes_ += temporary_.size() != temporary_before;
  has_last_value_ = route.way == Way::first_shard || route.way == Way::reference_write;
  if (shards_.phase() == SessionShards::Phase::idle) co_return outcome;
  ++shards_.deeds.writes;
  co_return outcome;
}

Task<Result<Outcome>> Execution::follow(Route route, const Call& call) {
  const bool is_only_explained = call.prepared.plan.is_only_explained;
  switch (route.way) {
    case Way::one_shard:
      return run_at({.shard = route.shard}, call);
    case Way::any_shard:
      return run_at({.shard = shards_.nearest()}, call);
    case Way::gather:
      return gather(call);
    case Way::each_shard:
      return is_only_explained ? run_at({}, call) : run_on_each(call);
    case Way::insert_rows:
      return is_only_explained ? run_at({}, call) : insert_rows(call);
    case Way::reference_write:
      return is_only_explained ? run_at({}, call) : write_reference(call);
    case Way::insert_selection:
      return insert_selection(call);
    case Way::copy_rows:
      return copy_rows(call);
    case Way::definition:
      return define(call);
    case Way::maintenance:
      return maintain(call);
    default:
      return run_at({}, call);
  }
}

void Execution::explain_route(const Route& route) {
  std::string text = "Shards: all";
  if (route.way == Way::one_shard || route.way == Way::first_shard) text = "Shards: " + shards_.name_of(route.shard);
  if (route.way == Way::any_shard) text = "Shards: any one";
  if (route.way == Way::insert_rows) text = "Shards: those of the rows' keys";
  if (route.way == Way::gather) text = "Shards: those of the foreign scans, gathered on " + shards_.name_of(0);
  wire::MessageWriter row(client_.out, wire::backend::data_row);
  row.u16_be(1);
  row.u32_be(static_cast<uint32_t>(text.size()));
  row.raw(text);
}

Task<Result<ShardLink*>> Execution::enter(size_t shard, const Call& call, bool is_sent_next) {
  const PreparedStatement& prepared = call.prepared;
  const bool reads_data = prepared.control == Control::none && prepared.plan.reads_data;
  const ShardLink& before = *shards_.link(shard);
  const bool needs_types =
      reads_data && shard != 0 && shard != shards_.gatherer() && before.typed_layout != prepared.layout;
  const bool is_kept_next = prepared.id != 0 && !before.statements.contains(prepared.id);
  const bool shares_batch = is_sent_next && call.bind != nullptr && !is_copy(call) && !needs_types && !is_kept_next;
  CO_TRY(ShardLink* const link, co_await shards_.enter(shard, reads_data, shares_batch));
  if (!needs_types) co_return link;
  link->type_ids = {};
  if (!prepared.layout->own_types.empty()) {
    CO_TRY(const Reply listed, co_await link->ask("SELECT pg_shards.types()"));
    link->type_ids = TypeIds(prepared.layout->own_types, listed.value());
  }
  link->typed_layout = prepared.layout;
  co_return link;
}

/// Yields the id, if the server is to keep the statement from now on.
uint64_t Execution::queue_parse(ShardLink& link, const PreparedStatement& prepared) {
  link.pipe.out += std::exchange(link.closes, {});
  if (link.statements.contains(prepared.id)) return 0;
  const std::string name = name_on_server(prepared.id);
  ParseRequest{.name = name, .text = prepared.statement.text, .types = link.type_ids.for_shard(prepared.types)}
      .append_to(link.pipe.out);
  return prepared.id;
}

static void queue_execution(ShardLink& link, BindRequest bind, bool describes, uint32_t rows_max,
                            ShardLink::Batch batch) {
  bind.append_to(link.pipe.out);
  if (describes)
    Subject{.kind = Subject::portal, .name = bind.portal}.append_to(link.pipe.out, wire::frontend::describe);
  ExecuteRequest{.portal = bind.portal, .rows_max = rows_max}.append_to(link.pipe.out);
  link.pipe.add(wire::frontend::sync);
  link.end_batch(batch);
}

/// A server ignores a Sync during COPY, so that goes as a simple query.
void Execution::queue_call(ShardLink& link, const Call& call, std::string_view shown) {
  if (is_copy(call) && call.describes && shown == all_answers) client_.add(wire::backend::no_data);
  if (call.bind == nullptr || is_copy(call)) return link.queue(call.prepared.statement.text, {.shown = shown});
  const uint64_t parses = queue_parse(link, call.prepared);
  const std::string name = name_on_server(call.prepared.id);
  BindRequest bind = *call.bind;
  bind.portal = call.portal;
  bind.statement = name;
  queue_execution(link, std::move(bind), call.describes, call.rows_max, {.shown = shown, .parses = parses});
}

void Execution::queue_piece(ShardLink& link, const Piece& piece, const Call& call, ShardLink::Batch batch) {
  if (is_copy(call) && call.describes) client_.add(wire::backend::no_data);
  if (call.bind == nullptr || is_copy(call)) return link.queue(piece.text, batch);
  BindRequest bind{.portal = batch.keeps_rows ? "" : call.portal};
  if (!batch.keeps_rows) bind.result_formats = call.bind->result_formats;
  for (const size_t index : piece.parameters) bind.parameters.push_back(call.bind->parameters[index]);
  link.pipe.out += std::exchange(link.closes, {});
  ParseRequest{.name = "", .text = piece.text, .types = link.type_ids.for_shard(types_in(piece, call))}.append_to(
      link.pipe.out);
  queue_execution(link, std::move(bind), call.describes, batch.keeps_rows ? 0 : call.rows_max, batch);
}

Task<Result<Outcome>> Execution::await_outcome(RowSource source) {
  CO_TRY(Reply reply, co_await await_reply(source.shard));
  if (reply.awaits_copy) {
    CO_TRY(reply.tag, co_await pass_copy_data(client_, shards_, {source.shard}, nullptr));
  }
  co_return Outcome{.tag = std::move(reply.tag), .is_suspended = reply.is_suspended, .source = source};
}

/// The gatherer opens its cursors on the shards only when it needs their rows.
static Status check_source(const SessionShards& shards, RowSource source) {
  if (source.shard != shards.gatherer() || source.has_all_rows || source.writes == shards.deeds.writes) return {};
  return refusal("fetching from a read across shards after a later write", "Fetch all rows first.");
}

Task<Result<Outcome>> Execution::run_at(RowSource source, const Call& call) {
  CO_TRY_STATUS(check_source(shards_, source));
  CO_TRY_STATUS(co_await shards_.open({source.shard}));
  CO_TRY(ShardLink* const link, co_await enter(source.shard, call, /*is_sent_next=*/true));
  queue_call(*link, call, all_answers);
  co_return co_await await_outcome(source);
}

Task<Result<Outcome>> Execution::resume(RowSource source, ExecuteRequest request) {
  CO_TRY_STATUS(check_source(shards_, source));
  if (!contains(shards_.joined(), source.shard))
    co_return sql_error(state::no_portal, "the portal has ended with its transaction");
  ShardLink& link = *shards_.link(source.shard);
  request.append_to(link.pipe.out);
  link.pipe.add(wire::frontend::sync);
  link.end_batch({.shown = all_answers});
  co_return co_await await_outcome(source);
}

Task<Status> Execution::describe_cursor(std::string_view name, size_t shard) {
  ShardLink& link = *shards_.link(shard);
  Subject{.kind = Subject::portal, .name = name}.append_to(link.pipe.out, wire::frontend::describe);
  link.pipe.add(wire::frontend::sync);
  link.end_batch({.shown = "Tn"});
  CO_TRY_STATUS(co_await link.finish());
  co_return Status();
}

Task<Status> Execution::check(const Call& call, std::string_view shown, size_t shard) {
  PreparedStatement& prepared = call.prepared;
  ShardLink* const link = shards_.link(shard);
  // A failed transaction takes only statements that name nothing.
  if (shards_.phase() != SessionShards::Phase::failed) CO_TRY_STATUS(co_await shards_.enter(shard, false));
  const uint64_t parses = queue_parse(*link, prepared);
  const std::string name = name_on_server(prepared.id);
  Subject subject{.kind = Subject::statement, .name = name};
  if (call.bind != nullptr) {
    BindRequest{.statement = name, .parameters = call.bind->parameters, .result_formats = call.bind->result_formats}
        .append_to(link->pipe.out);
    subject = {.kind = Subject::portal, .name = ""};
  }
  subject.append_to(link->pipe.out, wire::frontend::describe);
  link->pipe.add(wire::frontend::sync);
  link->end_batch({.shown = shown, .parses = parses});
  CO_TRY(Reply reply, co_await link->finish());
  if (call.bind == nullptr) prepared.inferred = std::move(reply.parameter_types);
  co_return Status();
}

void Execution::close(const PreparedStatement& prepared) {
  const std::string name = name_on_server(prepared.id);
  for (size_t shard = 0; shard <= shards_.gatherer(); ++shard)
    if (ShardLink* const link = shards_.link(shard); link != nullptr && link->statements.erase(prepared.id) > 0)
      Subject{.kind = Subject::statement, .name = name}.append_to(link->closes, wire::frontend::close);
}

/// The gatherer has a session of its own, in which it reads the mirrors' definitions and the undistributed tables.
Task<Status> Execution::check_gatherer(const Plan& plan) {
  if (shards_.deeds.has_defined)
    co_return refusal("a read across shards after a definition in the same transaction", "Commit first.");
  if (!plan.reads_undistributed || !contains(shards_.joined(), size_t{0})) co_return Status();
  CO_TRY(const Reply written, co_await shards_.link(0)->ask("SELECT pg_catalog.pg_current_xact_id_if_assigned()"));
  if (written.value().empty()) co_return Status();
  co_return refusal("a read across shards with a local or reference table after a write in the same transaction",
                    "Commit first, or compare the key of each distributed table with the same value.");
}

Task<Result<Outcome>> Execution::gather(const Call& call) {
  const Plan& plan = call.prepared.plan;
  if (plan.is_held && shards_.phase() != SessionShards::Phase::idle)
    co_return refusal("a cursor across shards WITH HOLD within a transaction", "Declare it before BEGIN.");
  CO_TRY_STATUS(co_await check_gatherer(plan));
  shards_.need_snapshots();
  CO_TRY(ShardLink* const link, co_await enter(shards_.gatherer(), call));
  Piece whole{.text = plan.gather_text};
  for (size_t index = 0; index < call.arguments().parameters.size(); ++index) whole.parameters.push_back(index);
  queue_piece(*link, whole, call, {.shown = all_answers});
  CO_TRY(Outcome outcome, co_await await_outcome({.shard = shards_.gatherer(), .writes = shards_.deeds.writes}));
  if (!plan.is_held) co_return outcome;
  // A commit stores the cursor's rows. The session's end of the transaction rolls the gatherer's next one back.
  link->queue("COMMIT AND CHAIN");
  CO_TRY_STATUS(co_await gathering_.finish());
  outcome.source.has_all_rows = true;
  co_return outcome;
}

/// The first shard goes first, so that two such statements do not wait for each other.
Task<Result<Outcome>> Execution::run_on_each(const Call& call) {
  CO_TRY_STATUS(check_no_row_limit(call));
  shards_.need_transaction();
  const bool truncates = call.prepared.statement.root.kind() == "TruncateStmt";
  const bool is_definition = call.prepared.plan.otherwise == Way::definition;
  const std::vector<size_t> all = all_shards(shards_);
  Outcome outcome;
  for (const std::vector<size_t>& turn : {std::vector<size_t>{0}, std::vector<size_t>(all.begin() + 1, all.end())}) {
    for (const size_t shard : turn) {
      CO_TRY(ShardLink* const link, co_await enter(shard, call));
      if (truncates || is_definition) link->queue("SET LOCAL asterism.everywhere = on");
      queue_call(*link, call, shard == 0 ? all_answers : is_definition ? "" : further_answers);
      if (truncates || is_definition) link->queue("SET LOCAL asterism.everywhere = off");
    }
    CO_TRY(const std::vector<Reply> replies, co_await shards_.finish(turn));
    for (const Reply& reply : replies) {
      outcome.is_suspended |= reply.is_suspended;
      if (!reply.tag.empty()) outcome.tag = sum_of_tags(outcome.tag, reply.tag);
    }
  }
  co_return outcome;
}

Task<Result<Outcome>> Execution::insert_rows(const Call& call) {
  const InsertRows& rows = *call.prepared.plan.rows;
  std::vector<std::optional<std::string>> keys;
  if (const std::optional<Piece> query = rows.key_query(call.arguments())) {
    CO_TRY(ShardLink* const first, co_await shards_.enter(0, false));
    queue_piece(*first, *query, call, {.keeps_rows = true});
    CO_TRY(Reply reply, co_await first->finish());
    for (auto& row : reply.rows) keys.push_back(row.empty() ? std::nullopt : std::move(row[0]));
  }
  CO_TRY(const std::vector<Piece> pieces, rows.divide(call.arguments(), keys, call.prepared.layout->map));
  if (pieces.size() > 1) CO_TRY_STATUS(check_no_row_limit(call));
  if (pieces.size() > 1) shards_.need_transaction();
  Outcome outcome;
  std::vector<size_t> running;
  for (const Piece& piece : pieces) {
    count_load(piece.shard, nullptr, call);
    CO_TRY(ShardLink* const link, co_await enter(piece.shard, call));
    queue_piece(*link, piece, call, {.shown = &piece == &pieces.front() ? all_answers : further_answers});
    running.push_back(piece.shard);
    if (!rows.returns_rows() && &piece != &pieces.back()) continue;
    CO_TRY(const std::vector<Reply> replies, co_await shards_.finish(std::exchange(running, {})));
    for (const Reply& reply : replies)
      outcome = {.tag = sum_of_tags(outcome.tag, reply.tag),
                 .is_suspended = reply.is_suspended,
                 .source = {.shard = piece.shard}};
  }
  co_return outcome;
}

Task<Result<Reply>> Execution::await_reply(size_t shard) {
  return shard == shards_.gatherer() ? gathering_.finish() : shards_.link(shard)->finish();
}

Task<Result<Outcome>> Execution::insert_selection(const Call& call) {
  const InsertSelection& selection = *call.prepared.plan.selection;
  const size_t source = selection.gathers() ? shards_.gatherer() : 0;
  const size_t given = call.arguments().parameters.size();
  if (selection.gathers()) CO_TRY_STATUS(co_await check_gatherer(call.prepared.plan));
  shards_.need_transaction();
  // Only the whole statement tells the types of the parameters.
  if (given > 0) CO_TRY_STATUS(co_await check({.prepared = call.prepared}, ""));
  CO_TRY(ShardLink* const link, co_await enter(source, call));
  const Piece query = selection.query(given);
  ParseRequest{.name = "", .text = query.text, .types = types_in(query, call)}.append_to(link->pipe.out);
  Subject{.kind = Subject::statement, .name = ""}.append_to(link->pipe.out, wire::frontend::describe);
  link->pipe.add(wire::frontend::sync);
  link->end_batch({});
  CO_TRY(const Reply described, co_await await_reply(source));
  CO_TRY(const Piece cursor, selection.cursor(described.columns, given));
  queue_piece(*link, cursor, call, {.shown = "nN"});
  Outcome outcome{.tag = "INSERT 0 0"};
  while (true) {
    link->queue(InsertSelection::fetch, {.keeps_rows = true});
    CO_TRY(const Reply fetched, co_await await_reply(source));
    if (fetched.rows.empty()) break;
    std::vector<size_t> running;
    for (const Piece& piece : selection.divide(fetched.rows, described.columns, given, call.prepared.layout->map)) {
      CO_TRY(ShardLink* const target, co_await enter(piece.shard, call));
      queue_piece(*target, piece, call, {.shown = further_answers});
      running.push_back(piece.shard);
    }
    CO_TRY(const std::vector<Reply> replies, co_await shards_.finish(running));
    for (const Reply& reply : replies) outcome.tag = sum_of_tags(outcome.tag, reply.tag);
  }
  link->queue(InsertSelection::close);
  CO_TRY_STATUS(co_await await_reply(source));
  co_return outcome;
}

Task<Result<Outcome>> Execution::copy_rows(const Call& call) {
  shards_.need_transaction();
  std::vector<size_t> copying;
  for (const size_t shard : all_shards(shards_)) {
    CO_TRY(ShardLink* const link, co_await enter(shard, call));
    queue_call(*link, call, shard == 0 ? all_answers : "N");
    const Result<Reply> begun = co_await link->finish();
    if (!begun) CO_TRY_STATUS(co_await give_up_copy(shards_, copying, begun.error()));
    copying.push_back(shard);
  }
  CopyRows rows(*call.prepared.plan.copy, call.prepared.layout->map);
  CO_TRY(std::string tag, co_await pass_copy_data(client_, shards_, copying, &rows));
  co_return Outcome{.tag = std::move(tag)};
}

Task<Result<Outcome>> Execution::write_reference(const Call& call) {
  shards_.need_transaction();
  CO_TRY(ShardLink* const first, co_await enter(0, call));
  first->queue("SELECT pg_shards.capture_changes()");
  queue_call(*first, call, all_answers);
  CO_TRY(const Outcome outcome, co_await await_outcome({}));
  CO_TRY_STATUS(co_await repeat_reference_changes(shards_));
  co_return outcome;
}

Task<Result<Outcome>> Execution::define(const Call& call) {
  const Plan& plan = call.prepared.plan;
  CO_TRY_STATUS(co_await shards_.leave_gatherer());
  CO_TRY(const Outcome outcome, co_await run_on_each(call));
  shards_.deeds.has_defined = true;
  shards_.deeds.has_distributed |= plan.distributes;
  shards_.deeds.own_layout.reset();
  if (plan.distributes) CO_TRY_STATUS(co_await distribute_rows(shards_));
  if (plan.alters_reference) CO_TRY_STATUS(co_await compare_reference_tables(shards_));
  co_return outcome;
}

Task<Result<Outcome>> Execution::maintain(const Call& call) {
  // ANALYZE of the whole database would read all shards through the mirrors.
  constexpr const char* all_but_mirrors =
      "SELECT string_agg(oid::regclass::text, ', ') FROM pg_class WHERE relkind IN ('r', 'm', 'p') "
      "AND relnamespace::regnamespace::text !~ '^pg_shards_' AND NOT pg_is_other_temp_schema(relnamespace)";
  const Node root = call.prepared.statement.root;
  // Within a transaction, the servers refuse most of these.
  const bool is_alone = shards_.phase() == SessionShards::Phase::idle;
  Outcome outcome;
  for (const size_t shard : all_shards(shards_)) {
    CO_TRY(ShardLink* const link, co_await enter(shard, call));
    const bool lists_tables = shard == 0 && root.kind() == "VacuumStmt" && !root["rels"];
    Reply listed;
    if (lists_tables) {
      CO_TRY(listed, co_await link->ask(all_but_mirrors));
    }
    if (is_alone) link->queue("SET asterism.everywhere = on");
    if (lists_tables)
      queue_piece(*link, {.text = fmt::format("{}\n{}", call.prepared.statement.text, listed.value())}, call,
                  {.shown = all_answers});
    else
      queue_call(*link, call, shard == 0 ? all_answers : "N");
    if (is_alone) link->queue("RESET asterism.everywhere");
    CO_TRY(outcome, co_await await_outcome({.shard = shard}));
  }
  co_return outcome;
}

}  // namespace asterism::databases::shards
