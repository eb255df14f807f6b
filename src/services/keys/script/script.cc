// The cache of compiled scripts.
#include "services/keys/script/script.h"

#include <map>

#include "engine/base/assert.h"
#include "engine/base/digest.h"
#include "services/keys/script/engine.h"
#include "services/keys/script/session.h"

namespace asterism::keys::script {

namespace {

/// A cache that has grown larger is emptied.
constexpr size_t cached_bytes_max = 8 << 20;
/// After a script that has used more of the arena, the engine is freed, and with it the cache.
constexpr size_t kept_arena_bytes_max = 4 << 20;

struct ScriptCache {
  Engine engine;
  std::map<Bytes, Compiled, std::less<>> scripts;
  size_t bytes = 0;
};

thread_local std::unique_ptr<ScriptCache> cache_of_thread;

/// A run may give way, so it takes the thread's cache for itself. Another run makes its own meanwhile.
std::unique_ptr<ScriptCache> borrow_cache() {
  ASSERT(current_session == nullptr);
  return cache_of_thread ? std::move(cache_of_thread) : std::make_unique<ScriptCache>();
}

void return_cache(std::unique_ptr<ScriptCache> cache) {
  if (cache->engine.arena_bytes() <= kept_arena_bytes_max) cache_of_thread = std::move(cache);
}

const Compiled* find_compiled(const ScriptCache& cache, BytesView name) {
  const auto found = cache.scripts.find(name);
  return found != cache.scripts.end() ? &found->second : nullptr;
}

Result<const Compiled*> compile_into(ScriptCache& cache, BytesView name, BytesView source) {
  TRY(Compiled compiled, cache.engine.compile(source));
  const size_t bytes = compiled.source.size() + compiled.image.bytes.size();
  if (cache.bytes + bytes > cached_bytes_max) {
    cache.scripts.clear();
    cache.bytes = 0;
  }
  cache.bytes += bytes;
  return &cache.scripts.insert_or_assign(Bytes(name), std::move(compiled)).first->second;
}

Result<Flags> check_with(ScriptCache& cache, BytesView source) {
  const std::string name = name_of(source);
  const Compiled* compiled = find_compiled(cache, name);
  // Two sources can be made to have the same SHA-1.
  if (compiled == nullptr || compiled->source != source) {
    TRY(compiled, compile_into(cache, name, source));
  }
  return compiled->flags;
}

Status run_with(ScriptCache& cache, const Run& run, resp::Reply& reply) {
  if (const Compiled* cached = find_compiled(cache, run.name)) return cache.engine.run(*cached, run, reply);
  TRY(const Bytes source, run.source());
  const Result<const Compiled*> compiled = compile_into(cache, run.name, source);
  if (compiled) return cache.engine.run(**compiled, run, reply);
  reply.error(compiled.error().message);
  return {};
}

}  // namespace

std::string name_of(BytesView source) { return to_hex(sha1(source)); }

Result<Flags> check(BytesView source) {
  std::unique_ptr<ScriptCache> cache = borrow_cache();
  Result<Flags> flags = check_with(*cache, source);
  return_cache(std::move(cache));
  return flags;
}

Status run(const Run& run, resp::Reply& reply) {
  std::unique_ptr<ScriptCache> cache = borrow_cache();
  Status outcome = run_with(*cache, run, reply);
  return_cache(std::move(cache));
  return outcome;
}

}  // namespace asterism::keys::script
