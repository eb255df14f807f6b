// The commands that read, store and remove single blocks: block/*, dag/get and dag/put.
#include "engine/runtime/compute.h"
#include "services/content/ipld/codecs.h"
#include "services/content/repository/holdings.h"
#include "services/content/rpc/add_options.h"
#include "services/content/rpc/call.h"

namespace asterism::content::rpc {

namespace {

constexpr size_t dag_input_bytes_max = 4 * block_bytes_max;  // JSON is longer than the CBOR that is stored

/// How an uploaded part becomes a block.
struct BlockRecipe {
  uint8_t cid_version = 1;
  uint64_t codec = codec::raw, hash = hash_function::sha2_256;
  std::optional<uint64_t> input_codec{};  // none: the part is the block
};

Result<uint64_t> codec_named(std::string_view name) {
  if (const std::optional<uint64_t> number = multicodec_named(name)) return *number;
  return fail(ErrorCode::invalid_argument, "unknown multicodec: {:?}", name);
}

Result<Block> make_block(const BlockRecipe& recipe, Bytes bytes) {
  if (recipe.input_codec) {
    TRY(bytes, convert_block(*recipe.input_codec, recipe.codec, bytes));
  }
  if (bytes.size() > block_bytes_max)
    return fail(ErrorCode::too_large,
                "produced block is over 2MiB: big blocks can't be exchanged with other peers. consider using UnixFS "
                "for automatic chunking of bigger files");
  TRY(Multihash hash, Multihash::of(recipe.hash, bytes));
  return Block{.cid = {.version = recipe.cid_version, .codec = recipe.codec, .hash = std::move(hash)},
               .bytes = std::move(bytes)};
}

/// Stores a block for each part, and answers when all are durable.
Task<Status> put_parts(Call& call, BlockRecipe recipe, json::object (*line_of)(const Block&)) {
  std::vector<NewPin> pins;
  for (size_t count = 0;; ++count) {
    CO_TRY(const std::optional<Part> part, co_await call.upload.next_part());
    if (!part) break;
    if (part->kind != Part::Kind::file) co_return fail(ErrorCode::invalid_argument, "expected a file");
    if (count == Command::many)
      co_return fail(ErrorCode::too_large, "one request puts at most {} blocks: use dag import", Command::many);
    CO_TRY(Bytes bytes, co_await call.upload.read_all(dag_input_bytes_max, "the input of a block"));
    auto make = [recipe, input = std::move(bytes)]() mutable { return make_block(recipe, std::move(input)); };
    CO_TRY(Block block, co_await run_computation(call.repository.context.compute, 1ms, std::move(make)));
    call.reply.add(line_of(block));
    if (call.options.flag("pin")) pins.push_back({.cid = block.cid});
    CO_TRY_STATUS(co_await call.blocks.put(std::move(block)));
  }
  co_return co_await call.finish(std::move(pins));
}

Result<BlockRecipe> recipe_of_block_put(const Options& options) {
  BlockRecipe recipe;
  TRY(recipe.hash, hash_function_named(options.text("mhtype", "sha2-256")));
  TRY(const Multihash sample, Multihash::of(recipe.hash, ""));
  if (const int64_t length = options.number("mhlen", -1); length != -1 && length != std::ssize(sample.digest))
    return fail(ErrorCode::unsupported, "hashes of another length than their function's are not supported");
  const std::string format = options.text("format");
  std::string name = options.text("cid-codec", "raw");
  if (!format.empty() && name != "raw")
    return fail(ErrorCode::invalid_argument,
                R"(unable to use "format" (deprecated) and a custom "cid-codec" at the same time)");
  if (!format.empty()) name = format;
  if (format == "v0" || format == "protobuf") name = "dag-pb";
  if (format == "cbor") name = "dag-cbor";
  if (format == "v0") recipe.cid_version = 0;
  if (format == "v0" && recipe.hash != hash_function::sha2_256)
    return fail(ErrorCode::invalid_argument, "CIDv0 only supports sha2-256");
  TRY(recipe.codec, codec_named(name));
  return recipe;
}

Task<Status> block_put(Call& call) {
  CO_TRY(const BlockRecipe recipe, recipe_of_block_put(call.options));
  co_return co_await put_parts(call, recipe, [](const Block& block) {
    return json::object{{"Key", block.cid.text()}, {"Size", block.bytes.size()}};
  });
}

Task<Status> dag_put(Call& call) {
  BlockRecipe recipe;
  CO_TRY(recipe.input_codec, codec_named(call.options.text("input-codec", "dag-json")));
  CO_TRY(recipe.codec, codec_named(call.options.text("store-codec", "dag-cbor")));
  CO_TRY(recipe.hash, hash_function_named(call.options.text("hash", "sha2-256")));
  co_return co_await put_parts(call, recipe,
                               [](const Block& block) { return json::object{{"Cid", link_json(block.cid)}}; });
}

Task<Status> block_get(Call& call) {
  CO_TRY(Cid cid, co_await call.resolve_cid(call.arguments[0]));
  CO_TRY(Bytes bytes, co_await call.blocks.get(std::move(cid)));
  call.reply.set_stream("application/vnd.ipld.raw");
  call.reply.add_bytes(std::move(bytes));
  co_return Status();
}

Task<Status> dag_get(Call& call) {
  CO_TRY(const uint64_t output_codec, codec_named(call.options.text("output-codec", "dag-json")));
  CO_TRY(ResolvedPath path, co_await call.resolve(call.arguments[0]));
  CO_TRY(Node value, co_await load_value(call.blocks, std::move(path)));
  // The work frees the node too: what it still holds at its end is freed on the core.
  auto encode = [output_codec, node = std::move(value)]() mutable {
    return encode_node(output_codec, std::exchange(node, {}));
  };
  CO_TRY(Bytes bytes, co_await run_computation(call.repository.context.compute, 1ms, std::move(encode)));
  call.reply.set_stream("text/plain");
  call.reply.add_bytes(std::move(bytes));
  co_return Status();
}

Task<Status> block_stat(Call& call) {
  CO_TRY(const Cid cid, co_await call.resolve_cid(call.arguments[0]));
  CO_TRY(std::optional<size_t> size, co_await block_size(call.store, cid));
  if (!size) {
    CO_TRY(const Bytes fetched, co_await call.blocks.get(cid));
    size = fetched.size();
  }
  call.reply.add({{"Key", cid.text()}, {"Size", *size}});
  co_return Status();
}

Task<Status> block_rm(Call& call) {
  for (const std::string& path : call.arguments) {
    CO_TRY(const Cid cid, co_await call.resolve_cid(path));
    const Status removed = co_await remove_block(call.store, cid);
    if (!removed && !is_fault_of_content(removed.error())) co_return removed;
    const bool was_absent = !removed && removed.error().code == ErrorCode::not_found;
    json::object line{{"Hash", cid.text()}};
    if (was_absent && !call.options.flag("force")) line["Error"] = fmt::format("ipld: could not find {}", cid);
    if (!removed && !was_absent) line["Error"] = removed.error().message;
    if (line.contains("Error") || !call.options.flag("quiet")) CO_TRY_STATUS(co_await call.reply.send(std::move(line)));
  }
  co_return Status();
}

}  // namespace

std::span<const Command> block_commands() {
  static constexpr Command commands[] = {
      // kubo-rpc-client reads a value with this command, and passes on the options that it follows itself.
      {.name = "block/get",
       .run = block_get,
       .needs = Permission::read,
       .required = "cid",
       .syntax = {.ignored = "path local-resolve"}},
      {.name = "block/stat", .run = block_stat, .needs = Permission::read, .required = "cid"},
      {.name = "block/put",
       .run = block_put,
       .needs = Permission::write,
       .upload = "data",
       .syntax = {.flags = "pin",
                  .numbers = "mhlen",
                  .texts = "cid-codec mhtype format,f",
                  .ignored = "allow-big-block version"}},
      {.name = "block/rm",
       .run = block_rm,
       .needs = Permission::drop,
       .required = "cid",
       .arguments_max = Command::many,
       .syntax = {.flags = "force,f quiet,q"},
       .reach = Reach::cluster},
      {.name = "dag/get",
       .run = dag_get,
       .needs = Permission::read,
       .required = "ref",
       .syntax = {.texts = "output-codec"}},
      {.name = "dag/put",
       .run = dag_put,
       .needs = Permission::write,
       .upload = "object data",
       .syntax = {.flags = "pin", .texts = "store-codec input-codec hash", .ignored = "allow-big-block version"}},
  };
  return commands;
}

}  // namespace asterism::content::rpc
