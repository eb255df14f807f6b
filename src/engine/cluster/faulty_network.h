// Faults between a node and the other nodes, which the user of a local cluster may try.
#pragma once

#include <list>
#include <set>

#include "engine/base/id.h"
#include "engine/ports/network.h"
#include "engine/runtime/executor.h"

namespace asterism {

struct LinkFault {
  static constexpr Duration delay_max = 10s, lasting_max = 1h;

  bool cut = false;
  Duration delay{};           // of all that the node sends
  std::set<NodeId> spared{};  // the links to these nodes are well; see FaultyNetwork::name_peer()

  bool operator==(const LinkFault&) const = default;
};

/// A network like the one within, but for its faults. While it is cut off, it connects to no peer, closes what is
/// accepted, and every stream it gave is closed. Used by one core. Outlives its listeners and streams.
class FaultyNetwork final : public Network {
 public:
  FaultyNetwork(Network& within, Executor& executor) : within_(within), executor_(executor), healing_(executor) {}
  ~FaultyNetwork() override { *alive_ = false; }

  /// A cut without an end, which is independent of the fault.
  void isolate(bool isolated);
  bool isolated() const { return isolated_ || (fault_.cut && fault_.spared.empty()); }

  /// Replaces the fault, and ends it after that time. What is delayed already arrives no sooner for that.
  void set_fault(LinkFault fault, Duration lasting);
  const LinkFault& fault() const { return fault_; }
  Instant fault_end() const { return fault_end_; }

  /// Says which node is at the other end of a stream of this network. False where the link to it is cut.
  bool name_peer(Stream& stream, NodeId peer);

  Result<std::unique_ptr<Listener>> listen(const Address& address) override;
  void connect(const Address& address, Callback<std::unique_ptr<Stream>> done) override;

 private:
  class GuardedStream;

  /// The stream, or an error while this is isolated.
  Result<std::unique_ptr<Stream>> guard(Result<std::unique_ptr<Stream>> stream);
  void close_cut_streams();

  Network& within_;
  Executor& executor_;
  bool isolated_ = false;
  LinkFault fault_;
  Instant fault_end_;
  Timer healing_;
  std::list<GuardedStream*> streams_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace asterism
