// Running a task on a node from a client's machine, without the network.
#pragma once

#include "engine/runtime/one_shot.h"
#include "engine/runtime/timeout.h"
#include "simulator/cluster.h"

namespace asterism::simulation {

/// `work(Node&, NodeProcess&, Instant deadline)` yields a Task<Result<T>>; it is destroyed with the node, which yields
/// `closed`. Errors: unavailable where the node does not serve (nothing was done), timeout.
template <class T, class Work>
Task<Result<T>> call_node(SimulatedCluster& cluster, size_t node, Duration limit, Work work) {
  NodeProcess* process = cluster.process(node);
  if (process == nullptr || process->serving() == nullptr) co_return fail(ErrorCode::unavailable, "it does not serve");
  OneShot<T> one_shot;
  process->spawn([](NodeProcess& on, Work run, Duration time, typename OneShot<T>::Sender sender) -> Task<void> {
    auto result = co_await run(*on.serving(), on, on.machine().executor().now() + time);
    sender.send(std::move(result));
  }(*process, std::move(work), limit, one_shot.sender()));
  co_return co_await with_timeout<T>(limit + 500ms, receive(one_shot));
}

/// Has a node learn of everything that was agreed on.
inline Task<bool> catch_up(SimulatedCluster& cluster, size_t node, Duration limit) {
  auto caught = co_await call_node<uint64_t>(cluster, node, limit,
                                             [](Node& on, NodeProcess&, Instant deadline) -> Task<Result<uint64_t>> {
                                               CO_TRY_STATUS(co_await on.metadata().barrier(deadline));
                                               co_return 0;
                                             });
  co_return caught.has_value();
}

}  // namespace asterism::simulation
