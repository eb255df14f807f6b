// Brings calls from this node to the nodes that run their objects.
#pragma once

#include <deque>
#include <functional>
#include <list>
#include <map>

#include "engine/ports/callback.h"
#include "engine/runtime/task_group.h"
#include "services/applications/objects/call.h"
#include "services/applications/process/mailbox.h"

namespace asterism::applications::objects {

/// An object has one call of this node in flight, and gets the others in the order in which they were added.
class Dispatcher {
 public:
  /// Of the calls of objects, and as many of all others: objects that wait for other objects must not wait for the
  /// calls that have started them.
  static constexpr size_t in_flight_max = 1024;
  using Send = std::function<Task<Result<Term>>(const Call&)>;

  struct Request {
    Call call{};
    bool is_from_object = false;
    Charge charge{};  // of its memory
    Callback<Term> done{};
  };

  Dispatcher(Executor& executor, Send send) : send_(std::move(send)), tasks_(executor) {}

  /// `done` is called in a later turn.
  void add(Request request);

 private:
  struct Queued {
    Queued(Request given, Executor& executor) : request(std::move(given)), expiry(executor) {}
    Request request;
    Timer expiry;  // armed while it is behind another request of its lane
  };
  /// By application and key. The first request of a lane is ready or in flight.
  using Lanes = std::map<std::pair<std::string, Bytes>, std::list<Queued>>;
  struct Pool {
    std::deque<Lanes::iterator> ready;
    size_t workers = 0;
  };

  void make_ready(Lanes::iterator lane);
  Task<void> work(Pool& pool);

  const Send send_;
  Lanes lanes_;
  Pool from_objects_, from_others_;
  TaskGroup tasks_;
};

}  // namespace asterism::applications::objects
