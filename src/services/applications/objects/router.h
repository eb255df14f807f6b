// The process that has the name of an application with objects, on each node. It turns messages into calls of objects.
#pragma once

#include "services/applications/objects/dispatcher.h"
#include "services/applications/process/processes.h"

namespace asterism::applications::objects {

/// Serves the calls of process/servers.h and of gen_server, whose first argument is the key, and messages {Key,
/// Message}. Under the name APPLICATION.http it serves the requests of fronts.h instead, by the first segment of their
/// path.
class Router final : public Process {
 public:
  /// Of the calls that wait on one node, and that no sender is charged for.
  static constexpr size_t uncharged_bytes_max = 64 << 20;

  /// They outlive the router's last turn, and its requests.
  struct Parts {
    Dispatcher& dispatcher;
    std::shared_ptr<Account> uncharged;
    /// For errors that no caller is told.
    std::function<void(const std::string& application, const Error&)> log;
  };

  Router(const Parts& parts, std::string application, bool serves_http)
      : parts_(parts), application_(std::move(application)), serves_http_(serves_http) {}

 private:
  bool run(Processes& node) override;
  void take(Processes& node, Message message);
  Result<Call> call_in(const Term& message) const;

  const Parts& parts_;
  const std::string application_;
  const bool serves_http_;
};

/// A binary; an atom's name; an integer's digits. Errors: invalid_argument.
Result<Bytes> key_from(const Term& term);

}  // namespace asterism::applications::objects
