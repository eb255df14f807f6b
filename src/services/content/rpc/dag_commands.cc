// The commands that follow links: resolve, refs, and dag/import, export, resolve and stat.
#include <set>

#include "services/content/ipld/car_import.h"
#include "services/content/repository/holdings.h"
#include "services/content/repository/names.h"
#include "services/content/rpc/call.h"
#include "services/content/unixfs/car_stream.h"

namespace asterism::content::rpc {

namespace {

constexpr size_t refs_format_bytes_max = 256;

std::string remainder_text(const ResolvedPath& path) {
  std::string text;
  for (const std::string& segment : path.remainder) text += '/' + segment;
  return text;
}

/// Unless an option chooses, the answer has the base of the path's CID.
CidStyle style_like(std::string_view path) {
  const std::vector<std::string> segments = split_path(path).value_or(std::vector<std::string>());
  const size_t place = path.starts_with('/') ? 1 : 0;
  const Result<Cid> root = Cid::parse(place < segments.size() ? segments[place] : "");
  if (!root || root->version == 0 || path.starts_with("/ipns/")) return {};
  return {.base = static_cast<Multibase>(segments[place].front()), .upgrades = true};
}

Task<Status> resolve(Call& call) {
  const std::string& path = call.arguments[0];
  if (path.starts_with("/ipns/") && !call.options.flag("recursive", true)) {
    CO_TRY(const ResolvedName next, co_await resolve_name(call.repository, path, call.reach, 1));
    call.reply.add({{"Path", next.path}});
    co_return Status();
  }
  CO_TRY(const ResolvedPath resolved, co_await call.resolve(path));
  const CidStyle style = call.options.has("cid-base") ? call.cids : style_like(path);
  const char* prefix = path.starts_with("/ipld/") ? "/ipld/" : "/ipfs/";
  call.reply.add({{"Path", prefix + style.text(resolved.cid) + remainder_text(resolved)}});
  co_return Status();
}

Task<Status> dag_resolve(Call& call) {
  CO_TRY(const ResolvedPath resolved, co_await call.resolve(call.arguments[0]));
  call.reply.add({{"Cid", link_json(resolved.cid)}, {"RemPath", remainder_text(resolved)}});
  co_return Status();
}

std::string ref_text(std::string_view format, const DagVisit& visit, const CidStyle& cids) {
  std::string text;
  while (!format.empty()) {
    const std::string_view token = format.substr(0, format.starts_with('<') ? format.find('>') + 1 : 0);
    const bool is_known = token == "<src>" || token == "<dst>" || token == "<linkname>";
    if (token == "<src>") text += cids.text(*visit.parent);
    if (token == "<dst>") text += cids.text(visit.cid);
    if (token == "<linkname>") text += visit.name;
    if (!is_known) text += format.front();
    format.remove_prefix(is_known ? token.size() : 1);
  }
  return text;
}

/// `sent` has the blocks of earlier roots, if there are several and repetitions are to be left out.
Task<Status> send_refs(Call& call, DagWalk& walk, std::string_view format, std::optional<VisitedBlocks>& sent) {
  while (true) {
    CO_TRY(const std::optional<DagVisit> visit, co_await walk.next());
    if (!visit) co_return Status();
    if (!visit->parent) continue;
    if (sent) {
      CO_TRY(const VisitedBlocks::Visit seen, sent->visit(visit->cid, 1));
      if (seen != VisitedBlocks::Visit::first) continue;
    }
    json::object line{{"Ref", ref_text(format, *visit, call.cids)}, {"Err", ""}};
    CO_TRY_STATUS(co_await call.reply.send(std::move(line)));
  }
}

Task<Status> refs(Call& call) {
  std::string format = call.options.text("format", "<dst>");
  if (call.options.flag("edges") && format != "<dst>")
    co_return fail(ErrorCode::invalid_argument, "using format argument with edges is not allowed");
  if (call.options.flag("edges")) format = "<src> -> <dst>";
  if (format.size() > refs_format_bytes_max)
    co_return fail(ErrorCode::too_large, "the format has more than {} bytes", refs_format_bytes_max);
  DagWalkOptions options{.unique = call.options.flag("unique")};
  const int64_t depth = call.options.flag("recursive") ? call.options.number("max-depth", -1) : 1;
  if (depth >= 0 && depth < DagWalk::levels_max) options.depth_max = static_cast<uint32_t>(depth);
  std::optional<VisitedBlocks> sent;
  if (options.unique && call.arguments.size() > 1) sent.emplace();
  for (const std::string& path : call.arguments) {
    CO_TRY(Cid root, co_await call.resolve_cid(path));
    DagWalk walk(call.blocks, std::move(root), options);
    const Status walked = co_await send_refs(call, walk, format, sent);
    if (!walked && !is_fault_of_content(walked.error())) co_return walked;
    if (!walked) call.reply.add({{"Ref", ""}, {"Err", walked.error().message}});
  }
  co_return Status();
}

Task<Status> refs_local(Call& call) {
  for (std::optional<Multihash> after;;) {
    CO_TRY(const std::vector<Multihash> hashes, co_await list_blocks(call.store, after));
    if (hashes.empty()) co_return Status();
    for (const Multihash& hash : hashes) call.reply.add({{"Ref", Cid{.hash = hash}.text()}, {"Err", ""}});
    CO_TRY_STATUS(co_await call.reply.flush());
    after = hashes.back();
  }
}

Task<Status> dag_stat(Call& call) {
  VisitedBlocks counted;
  uint64_t unique_blocks = 0, unique_bytes = 0, all_bytes = 0;
  json::array stats;
  for (const std::string& path : call.arguments) {
    CO_TRY(const ResolvedPath root, co_await call.resolve(path));
    if (!root.remainder.empty())
      co_return fail(ErrorCode::invalid_argument, "cannot return size for anything other than a DAG with a root CID");
    BlockCounts own;
    for (DagWalk walk(call.blocks, root.cid);;) {
      CO_TRY(const std::optional<DagVisit> visit, co_await walk.next());
      if (!visit) break;
      ++own.blocks;
      own.bytes += visit->bytes.size();
      CO_TRY(const VisitedBlocks::Visit seen, counted.visit(visit->cid, 1));
      if (seen != VisitedBlocks::Visit::first) continue;
      ++unique_blocks;
      unique_bytes += visit->bytes.size();
    }
    all_bytes += own.bytes;
    stats.push_back(json::object{{"Cid", root.cid.text()}, {"Size", own.bytes}, {"NumBlocks", own.blocks}});
  }
  json::object line{{"UniqueBlocks", unique_blocks}, {"TotalSize", unique_bytes}};
  if (all_bytes > unique_bytes) line["SharedSize"] = all_bytes - unique_bytes;
  if (unique_bytes > 0) line["Ratio"] = static_cast<double>(all_bytes) / static_cast<double>(unique_bytes);
  line["DagStats"] = std::move(stats);
  call.reply.add(line);
  co_return Status();
}

Task<Status> dag_export(Call& call) {
  CO_TRY(Cid root, co_await call.resolve_cid(call.arguments[0]));
  CarStream car(call.blocks, {.cid = std::move(root)});
  call.reply.set_stream("application/vnd.ipld.car");
  while (true) {
    CO_TRY(Bytes piece, co_await car.next());
    if (piece.empty()) co_return Status();
    CO_TRY_STATUS(co_await call.reply.send_bytes(std::move(piece)));
  }
}

Task<Result<Bytes>> next_car_piece(Upload& upload) {
  CO_TRY(const BytesView piece, co_await upload.read());
  co_return Bytes(piece);
}

/// A root whose DAG is incomplete does not keep the others from being pinned.
Task<Status> pin_roots(Call& call, std::vector<NewPin> pins) {
  const Status together = co_await call.finish(pins);
  if (!together && !is_fault_of_content(together.error())) co_return together;
  for (const NewPin& pin : pins) {
    Status pinned = together;
    if (!together && pins.size() > 1) pinned = co_await call.finish(std::vector{pin});
    if (!pinned && !is_fault_of_content(pinned.error())) co_return pinned;
    const std::string why = pinned ? "" : pinned.error().message;
    call.reply.add({{"Root", json::object{{"Cid", link_json(pin.cid)}, {"PinErrorMsg", why}}}});
  }
  if (together) co_return Status();
  co_return co_await call.blocks.finish();
}

Task<Status> dag_import(Call& call) {
  std::set<Cid> roots;
  BlockCounts total;
  while (true) {
    CO_TRY(const std::optional<Part> part, co_await call.upload.next_part());
    if (!part) break;
    if (part->kind != Part::Kind::file) co_return fail(ErrorCode::invalid_argument, "expected a file handle");
    const Result<ImportedCar> car = co_await import_car([&call] { return next_car_piece(call.upload); }, call.blocks,
                                                        call.repository.context.compute);
    if (!car) co_return fail(car.error().code, "import failed: {}", car.error().message);
    total.blocks += car->blocks;
    total.bytes += car->bytes;
    if (call.options.flag("pin-roots", true)) roots.insert(car->roots.begin(), car->roots.end());
    if (roots.size() > Command::many)
      co_return fail(ErrorCode::too_large, "one import pins at most {} roots", Command::many);
  }
  std::vector<NewPin> pins;
  for (const Cid& root : roots) pins.push_back({.cid = root});
  CO_TRY_STATUS(co_await pin_roots(call, std::move(pins)));
  if (call.options.flag("stats"))
    call.reply.add({{"Stats", json::object{{"BlockCount", total.blocks}, {"BlockBytesCount", total.bytes}}}});
  co_return Status();
}

}  // namespace

std::span<const Command> dag_commands() {
  static constexpr Command commands[] = {
      {.name = "resolve",
       .run = resolve,
       .needs = Permission::read,
       .required = "name",
       .syntax = {.flags = "recursive,r", .ignored = "dht-record-count,dhtrc dht-timeout,dhtt"}},
      {.name = "refs",
       .run = refs,
       .needs = Permission::read,
       .required = "ipfs-path",
       .arguments_max = Command::many,
       .syntax = {.flags = "edges,e unique,u recursive,r", .numbers = "max-depth", .texts = "format"}},
      // `ipfs` sends the defaults of `refs` too.
      {.name = "refs/local", .run = refs_local, .needs = Permission::read, .syntax = {.ignored = "format max-depth"}},
      // kubo-rpc-client repeats the end of the argument as `path`.
      {.name = "dag/resolve",
       .run = dag_resolve,
       .needs = Permission::read,
       .required = "ref",
       .syntax = {.ignored = "path"}},
      {.name = "dag/stat",
       .run = dag_stat,
       .needs = Permission::read,
       .required = "root",
       .arguments_max = Command::many,
       .syntax = {.ignored = "progress,p"}},
      {.name = "dag/export",
       .run = dag_export,
       .needs = Permission::read,
       .required = "root",
       .syntax = {.ignored = "progress,p"}},
      {.name = "dag/import",
       .run = dag_import,
       .needs = Permission::write,
       .upload = "path",
       .syntax = {.flags = "pin-roots stats", .ignored = "silent allow-big-block fast-provide-root fast-provide-wait"},
       .reach = Reach::cluster},
  };
  return commands;
}

}  // namespace asterism::content::rpc
