// The commands about the log.
#pragma once

#include "front/command/command.h"

namespace asterism {

void add_topic(CLI::App& app, Chosen& chosen);
void add_group(CLI::App& app, Chosen& chosen);
void add_produce(CLI::App& app, Chosen& chosen);
void add_consume(CLI::App& app, Chosen& chosen);
DemoPartKind log_demo();

inline void add_log_commands(CLI::App& app, Chosen& chosen, DemoParts& demo) {
  demo.push_back(log_demo);
  add_topic(app, chosen);
  add_group(app, chosen);
  add_produce(app, chosen);
  add_consume(app, chosen);
}

}  // namespace asterism
