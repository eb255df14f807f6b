// The commands pin/*.
#include "services/content/repository/holdings.h"
#include "services/content/repository/versions.h"
#include "services/content/rpc/call.h"
#include "services/content/rpc/pinned_walk.h"

namespace asterism::content::rpc {

namespace {

constexpr size_t bad_nodes_max = 1000;  // that `pin verify` names for one pin

/// Runs `visit` for each pin of the cluster, until it fails.
Task<Status> for_each_pin(Store& store, std::function<Task<Status>(const Pin&)> visit) {
  for (std::optional<Cid> after;;) {
    CO_TRY(const std::vector<Pin> pins, co_await list_pins(store, after));
    if (pins.empty()) co_return Status();
    for (const Pin& pin : pins) CO_TRY_STATUS(co_await visit(pin));
    after = pins.back().cid;
  }
}

Task<Status> add_pins(Call& call) {
  const bool is_direct = !call.options.flag("recursive", true);
  std::vector<NewPin> pins;
  json::array texts;
  for (const std::string& path : call.arguments) {
    CO_TRY(const Cid cid, co_await call.resolve_cid(path));
    if (is_direct) {
      CO_TRY(const std::optional<Pin> present, co_await find_pin(call.store, cid));
      if (present && !present->is_direct)
        co_return fail(ErrorCode::already_exists, "pin: {} already pinned recursively", cid);
    }
    pins.push_back({.cid = cid, .is_direct = is_direct, .name = call.options.text("name")});
    texts.emplace_back(call.cids.text(cid));
  }
  const Status pinned = co_await call.finish(std::move(pins));
  if (!pinned) co_return fail(pinned.error().code, "pin: {}", pinned.error().message);
  call.reply.add({{"Pins", texts}});
  co_return Status();
}

Task<Status> pin_add(Call& call) {
  CO_TRY_STATUS(check_pin_name(call.options.text("name")));
  if (!call.options.flag("progress")) co_return co_await add_pins(call);
  co_return co_await call.with_progress(add_pins(call), [&call] {
    return json::object{{"Progress", call.blocks.fetched().blocks}, {"Bytes", call.blocks.fetched().bytes}};
  });
}

/// A committed path stands for the pin of its history.
Task<Result<Cid>> resolve_pinned(Call& call, std::string path) {
  if (may_be_revision(path)) {
    if (const Result<Version> version = co_await find_version(call.blocks, path)) co_return version->cid;
  }
  co_return co_await call.resolve_cid(std::move(path));
}

Task<Status> pin_rm(Call& call) {
  if (!call.caller.check_pins(Permission::drop)) CO_TRY_STATUS(call.caller.check_pins(Permission::write));
  std::vector<Cid> cids;
  json::array texts;
  for (const std::string& path : call.arguments) {
    CO_TRY(const Cid cid, co_await resolve_pinned(call, path));
    if (!call.options.flag("recursive", true)) {
      CO_TRY(const std::optional<Pin> present, co_await find_pin(call.store, cid));
      if (present && !present->is_direct) co_return fail(ErrorCode::invalid_argument, "{} is pinned recursively", cid);
    }
    cids.push_back(cid);
    texts.emplace_back(call.cids.text(cid));
  }
  CO_TRY_STATUS(co_await call.finish({}, std::move(cids)));
  call.reply.add({{"Pins", texts}});
  co_return Status();
}

Task<Status> pin_update(Call& call) {
  CO_TRY(const Cid from, co_await call.resolve_cid(call.arguments[0]));
  CO_TRY(const Cid to, co_await call.resolve_cid(call.arguments[1]));
  CO_TRY(const std::optional<Pin> old, co_await find_pin(call.store, from));
  if (!old || old->is_direct) co_return fail(ErrorCode::not_found, "'from' cid was not recursively pinned already");
  if (from.v1() != to.v1()) {
    CO_TRY(const std::optional<Pin> present, co_await find_pin(call.store, to));
    if (present && !present->is_direct)
      co_return fail(ErrorCode::already_exists, "'to' cid was already recursively pinned");
    const NewPin pin{.cid = to, .name = old->name};
    CO_TRY_STATUS(co_await call.finish(std::vector{pin}, std::vector(call.options.flag("unpin", true) ? 1 : 0, from)));
  }
  call.reply.add({{"Pins", json::array{call.cids.text(from), call.cids.text(to)}}});
  co_return Status();
}

/// Writes the answer of `pin ls`: a line for each pin, or one object with all, which is sent while it grows.
class PinLister {
 public:
  explicit PinLister(Call& call) : call_(call) {}

  Task<Status> run() {
    if (!wants("recursive") && !wants("direct") && !wants("indirect"))
      co_return fail(ErrorCode::invalid_argument,
                     "invalid type '{}', must be one of {{direct, indirect, recursive, all}}", type_);
    CO_TRY_STATUS(co_await (call_.arguments.empty() ? list_all() : list_arguments()));
    if (!streams_) call_.reply.add_bytes(is_empty_ ? "{}\n" : "}}\n");
    co_return Status();
  }

 private:
  static std::string_view type_of(const Pin& pin) { return pin.is_direct ? "direct" : "recursive"; }
  bool wants(std::string_view type) const { return type_ == "all" || type_ == type; }

  Task<Status> send(const Cid& cid, std::string_view type, std::string_view name) {
    if (!shows_names_) name = "";
    if (streams_) {
      json::object line{{"Cid", call_.cids.text(cid)}, {"Type", type}};
      if (!name.empty()) line["Name"] = name;
      return call_.reply.send(std::move(line));
    }
    const char* before = std::exchange(is_empty_, false) ? R"({"Keys":{)" : ",";
    const std::string entry = json_text(json::object{{"Type", type}, {"Name", name}});
    return call_.reply.send_bytes(fmt::format(R"({}"{}":{})", before, call_.cids.text(cid), entry));
  }

  Task<Status> list_all() {
    // An indirect pin has no name.
    const bool lists_indirect = wants("indirect") && name_part_.empty();
    CO_TRY_STATUS(co_await for_each_pin(call_.store, [&](const Pin& pin) -> Task<Status> {
      if (lists_indirect) CO_TRY_STATUS(pinned_.visit(pin.cid.v1(), 1));
      if (!wants(type_of(pin)) || !pin.name.contains(name_part_)) co_return Status();
      co_return co_await send(pin.cid, type_of(pin), pin.name);
    }));
    if (!lists_indirect) co_return Status();
    co_return co_await for_each_pin(call_.store, [this](const Pin& pin) { return walk_below(pin); });
  }

  Task<Status> list_arguments() {
    for (const std::string& path : call_.arguments) {
      CO_TRY(const Cid cid, co_await call_.resolve_cid(path));
      CO_TRY(const std::optional<Pin> pin, co_await find_pin(call_.store, cid));
      if (pin && wants(type_of(*pin))) {
        CO_TRY_STATUS(co_await send(cid, type_of(*pin), pin->name));
        continue;
      }
      CO_TRY(const std::optional<uint32_t> size, co_await block_size(call_.store, cid));
      // The walk over all pins is spared if it cannot find the block.
      if (!size || !wants("indirect") || (pin && !pin->is_direct)) co_return not_pinned(path);
      sought_.insert({cid.v1(), {.cid = cid, .path = path}});
    }
    if (sought_.empty()) co_return Status();
    CO_TRY_STATUS(co_await for_each_pin(call_.store, [this](const Pin& pin) { return walk_below(pin); }));
    if (sought_.empty()) co_return Status();
    co_return not_pinned(sought_.begin()->second.path);
  }

  static Status not_pinned(std::string_view path) {
    return fail(ErrorCode::not_found, "path '{}' is not pinned", path);
  }

  /// Sends the indirect pins: those that are sought, or without arguments all.
  Task<Status> walk_below(const Pin& pin) {
    if (pin.is_direct) co_return Status();
    CO_TRY_STATUS(walk_.add_root(pin.cid));
    const bool sends_all = call_.arguments.empty();
    while (sends_all || !sought_.empty()) {
      CO_TRY(const std::optional<PinnedWalk::Visit> visit, co_await walk_.next());
      if (!visit) break;
      CO_TRY_STATUS(visit->read);
      if (sends_all && !pinned_.covers(visit->cid.v1(), 1)) CO_TRY_STATUS(co_await send(visit->cid, "indirect", ""));
      if (const auto found = sought_.extract(visit->cid.v1()))
        CO_TRY_STATUS(co_await send(found.mapped().cid, "indirect through " + call_.cids.text(pin.cid), ""));
    }
    co_return Status();
  }

  struct Sought {
    Cid cid;
    std::string path;
  };

  Call& call_;
  const std::string type_ = call_.options.text("type", "all"), name_part_ = call_.options.text("name");
  const bool streams_ = call_.options.flag("stream"), shows_names_ = call_.options.flag("names") || !name_part_.empty();
  bool is_empty_ = true;
  PinnedWalk walk_{call_.blocks, false};
  VisitedBlocks pinned_;          // directly or recursively
  std::map<Cid, Sought> sought_;  // by version 1 of the CID
};

Task<Status> pin_ls(Call& call) {
  PinLister lister(call);
  co_return co_await lister.run();
}

/// Reads every block of the pin.
Task<Status> verify_pin(Call& call, const Pin& pin) {
  if (pin.is_direct) co_return Status();
  PinnedWalk walk(call.blocks, true);
  CO_TRY_STATUS(walk.add_root(pin.cid));
  json::array bad_nodes;
  while (bad_nodes.size() < bad_nodes_max) {
    CO_TRY(const std::optional<PinnedWalk::Visit> visit, co_await walk.next());
    if (!visit) break;
    if (visit->read) continue;
    if (!is_fault_of_content(visit->read.error())) co_return visit->read;
    bad_nodes.push_back(json::object{{"Cid", call.cids.text(visit->cid)}, {"Err", visit->read.error().message}});
  }
  if (bad_nodes.empty() && !call.options.flag("verbose")) co_return Status();
  json::object line{{"Cid", call.cids.text(pin.cid)}};
  if (bad_nodes.empty()) line["Ok"] = true;
  if (!bad_nodes.empty() && !call.options.flag("quiet")) line["BadNodes"] = std::move(bad_nodes);
  call.reply.add(line);
  co_return co_await call.reply.flush();
}

Task<Status> pin_verify(Call& call) {
  if (call.options.flag("verbose") && call.options.flag("quiet"))
    co_return fail(ErrorCode::invalid_argument, "the --verbose and --quiet options can not be used at the same time");
  co_return co_await for_each_pin(call.store, [&call](const Pin& pin) { return verify_pin(call, pin); });
}

}  // namespace

std::span<const Command> pin_commands() {
  static constexpr Command commands[] = {
      {.name = "pin/add",
       .run = pin_add,
       .needs = Permission::write,
       .required = "ipfs-path",
       .arguments_max = Command::many,
       .syntax = {.flags = "recursive,r progress", .texts = "name,n", .ignored = "metadata"}},
      {.name = "pin/rm",
       .run = pin_rm,
       .required = "ipfs-path",
       .arguments_max = Command::many,
       .syntax = {.flags = "recursive,r"}},
      {.name = "pin/update",
       .run = pin_update,
       .needs = Permission::write,
       .required = "from-path",
       .arguments_min = 2,
       .syntax = {.flags = "unpin"}},
      // kubo-rpc-client repeats the arguments as `paths`.
      {.name = "pin/ls",
       .run = pin_ls,
       .needs = Permission::read,
       .arguments_max = Command::many,
       .syntax = {.flags = "stream,s names", .texts = "type,t name,n", .ignored = "quiet,q paths"},
       .reach = Reach::cluster},
      {.name = "pin/verify",
       .run = pin_verify,
       .needs = Permission::read,
       .syntax = {.flags = "verbose quiet,q"},
       .reach = Reach::cluster},
  };
  return commands;
}

}  // namespace asterism::content::rpc
