// CLIENT TRACKING's REDIRECT to a client on another core. Two connections to one address may reach different cores.
#pragma once

#include <map>

#include "engine/runtime/task_group.h"
#include "front/service/service.h"

namespace asterism::keys {

class Client;

/// Used by one core. The arguments must outlive it.
class Redirects {
 public:
  /// Beyond this size, a client's waiting invalidations are replaced by one invalidation of all keys.
  static constexpr size_t waiting_bytes_max = 1 << 20;

  /// `on_broken` is called with the id of a target on another core that has disconnected.
  Redirects(const ServiceContext& context, const std::map<uint64_t, Client*>& clients,
            std::function<void(uint64_t)> on_broken);

  /// Whether the client `target` is connected to this machine, and `asker` may manage it.
  Task<bool> may_redirect(const Client& asker, uint64_t target);
  bool is_on_other_core(uint64_t target) const;
  /// Sends an invalidation to a client on another core, in order, and retries until that core answers. Empty `names`
  /// invalidates all keys.
  void send(uint64_t target, std::span<const BytesView> names);

 private:
  Result<Bytes> answer(BytesView payload);
  Task<Result<Bytes>> call(uint64_t target, BytesView body);
  Task<void> send_waiting(uint64_t target);

  const ServiceContext& context_;
  const std::map<uint64_t, Client*>& clients_;
  const std::function<void(uint64_t)> on_broken_;
  std::map<uint64_t, Bytes> waiting_;  // unsent invalidations by target, while a task sends to that target
  TaskGroup sending_{context_.executor};
};

/// Whether the client accepts invalidations. With RESP2 only a subscriber does, and only redirected ones.
bool takes_invalidations(const Client& to, bool is_redirected);
/// Appends an invalidation message. Empty `names` invalidates all keys.
void write_invalidation(Bytes& output, const Client& to, std::span<const BytesView> names);

}  // namespace asterism::keys
