#include "services/keys/redis/discards.h"

namespace asterism::keys {

namespace {

struct DiscardWords {
  std::string_view label, line;
};

/// In the order of Discard.
constexpr DiscardWords discard_words[] = {
    {"expired", "keys of Redis have expired"},
    {"evicted", "keys of Redis are evicted because of maxmemory"},
    {"event", "keyspace events are dropped, because matching them with the subscribed patterns is too costly"},
    {"subscriber",
     "subscribers of Redis are disconnected, because they do not take their messages, or this node cannot get them"}};
static_assert(std::size(discard_words) == std::to_underlying(Discard::subscriber) + 1);

}  // namespace

void Discards::note(Discard what, uint64_t count) {
  const size_t index = std::to_underlying(what);
  counters_[index].add(count, context_.log, context_.executor.now(), [&] { return discard_words[index].line; });
}

void Discards::report(MetricsPage& page) const {
  for (size_t index = 0; index < counters_.size(); ++index)
    page.counter("asterism_redis_discarded_total",
                 "Expired and evicted keys, dropped keyspace events and disconnected subscribers, by reason.",
                 counters_[index].total(), {{"reason", discard_words[index].label}});
}

}  // namespace asterism::keys
