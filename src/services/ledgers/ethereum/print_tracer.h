// Hears what contracts print with console.log.
#pragma once

#include "services/ledgers/evm/solidity.h"
#include "services/ledgers/evm/tracer.h"

namespace asterism::ledgers {

class PrintTracer final : public Tracer {
 public:
  static constexpr size_t lines_max = 1000;  // of one transaction; the others are lost

  void call_begins(const Message& message) override {
    if (message.code_address != console_address || lines.size() >= lines_max) return;
    if (auto line = console_line(message.input)) lines.push_back(std::move(*line));
  }

  std::vector<std::string> lines;
};

}  // namespace asterism::ledgers
