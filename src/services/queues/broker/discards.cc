#include "services/queues/broker/discards.h"

namespace asterism::queues {

namespace {

struct DiscardWords {
  std::string_view label, cause;
};

/// In the order of Discard.
constexpr DiscardWords discard_words[] = {
    {"expired", "they have expired, and the queue has no dead-letter exchange"},
    {"maxlen", "the queue has reached its maximal length, and has no dead-letter exchange"},
    {"rejected", "a consumer has rejected them, and the queue has no dead-letter exchange"},
    {"delivery_limit", "they have reached the delivery limit, and the queue has no dead-letter exchange"},
    {"dead_letter", "they are dead letters whose target is missing or full"},
    {"unroutable", "they are routed to no queue that exists"},
    {"purged", "the queue was purged"},
    {"queue_deleted", "the queue was deleted, or has expired"},
    {"undeliverable", "their receiver has refused them, or has gone"}};
static_assert(std::size(discard_words) == std::to_underlying(Discard::undeliverable) + 1);

}  // namespace

void Discards::note(Discard reason, BytesView vhost, BytesView name, uint64_t messages) {
  const size_t index = std::to_underlying(reason);
  counters_[index].add(messages, member_.options.log, member_.ports.executor.now(), [&] {
    const std::string host = vhost.empty() ? "" : fmt::format(" in vhost {:?}", vhost);
    return fmt::format("messages for {:?}{} are discarded: {}", name, host, discard_words[index].cause);
  });
}

void Discards::report(MetricsPage& page) const {
  for (size_t index = 0; index < counters_.size(); ++index)
    page.counter(
        "asterism_queues_discarded_total",
        "Messages that this node has deleted without an acknowledgement, or has routed to no queue, by reason.",
        counters_[index].total(), {{"reason", discard_words[index].label}});
}

}  // namespace asterism::queues
