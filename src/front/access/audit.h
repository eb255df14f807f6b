// The audit log: logins and changes, with user and address. One line an event, "name=value" with quoted values.
#pragma once

#include <map>
#include <string_view>

#include "engine/base/log.h"
#include "engine/base/result.h"
#include "engine/ports/network.h"

namespace asterism {

/// A cheap copyable handle. A default-made one drops everything.
class Audit {
 public:
  Audit() = default;
  /// `events` gets logins and changes. `trail` gets the changes alone, so that logins never push them out.
  explicit Audit(Log events, Log trail = {}) : events_(std::move(events)), trail_(std::move(trail)) {}

  /// `name` is what the client said, whether there is such a user or not.
  void login(std::string_view name, const Address& from, const Status& outcome) const;
  /// A destructive or administrative act, done or refused; after a timeout its outcome is unknown. `what` says it in
  /// words and holds no secret; an empty `name` is a client that did not have to log in.
  void change(std::string_view name, const Address& from, std::string_view what, const Status& outcome) const;

 private:
  Log events_, trail_;
};

/// An act that may wait. Its destructor writes the line, so that an act whose coroutine is destroyed is recorded too.
class AuditedAct {
 public:
  /// As for Audit::change.
  AuditedAct(Audit audit, std::string_view name, Address from, std::string what)
      : audit_(std::move(audit)), name_(name), from_(std::move(from)), what_(std::move(what)) {}
  AuditedAct(const AuditedAct&) = delete;
  ~AuditedAct() { audit_.change(name_, from_, what_, outcome_); }

  /// Passes the outcome on.
  template <class T>
  Result<T> end(Result<T> outcome) {
    outcome_ = outcome ? Status() : fail(outcome.error());
    return outcome;
  }
  /// For what only the outcome tells, such as the id of a new job.
  void add_words(std::string_view words) { what_ += words; }

 private:
  const Audit audit_;
  const std::string name_;
  const Address from_;
  std::string what_;
  Status outcome_ = fail(ErrorCode::timeout, "the call was interrupted, and may have taken effect");
};

/// The values of a line by their names. The log's own escapes of control characters stay.
std::map<std::string, std::string> parse_audit_line(std::string_view line);

}  // namespace asterism
