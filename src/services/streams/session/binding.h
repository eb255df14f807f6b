// Parses and binds statements: small ones on the core, and others on another thread.
#pragma once

#include "services/streams/session/context.h"
#include "services/streams/session/settings.h"
#include "services/streams/sql/bind.h"

namespace asterism::streams::session {

/// A client's text, and its statements.
struct Script {
  explicit Script(Context& owner) : context(owner), held(&owner.memory) {}
  ~Script();

  Context& context;
  std::shared_ptr<const std::string> text;  // shared with the thread that parses it
  std::vector<std::shared_ptr<const Syntax>> statements;
  bool takes_oids = false;  // see AsyncpgQuery
  MemoryShare::Hold held;
};

/// The positions of errors count characters, here and in bind_statement().
Task<SqlResult<std::shared_ptr<const Script>>> parse_script(Context& context, std::string text);

/// All that a computation touches.
struct Binding {
  std::shared_ptr<const Syntax> syntax;
  Parameters parameters;
  SessionFacts facts;
  std::shared_ptr<const SettingValues> settings;

  Statement statement{};
  std::weak_ptr<const Schema> schema{};  // in which its names were found
  uint64_t bytes = 0;                    // an estimate of the statement's memory
};

/// Fills in the statement. After an error it brings the node's relations up to date, and binds again if they changed.
Task<SqlResult<std::shared_ptr<const Binding>>> bind_statement(Context& context, const Requester& requester,
                                                               const Script& script, Binding binding);
/// Drops the reference to a binding of the script, on another thread if it may be the last one to much memory.
void release_binding(const Script& script, std::shared_ptr<const Binding> binding);

}  // namespace asterism::streams::session
