// The logs of a transaction, and among them one for each transfer of ether, as if a token had made it.
#pragma once

#include "services/ledgers/ethereum/trace_tracers.h"
#include "services/ledgers/evm/opcode.h"

namespace asterism::ledgers {

/// As eth_simulateV1 wants them with traceTransfers.
class TransferTracer final : public Tracer {
 public:
  void instruction(const Frame& frame, uint64_t pc, const uint256* top, int64_t gas, int64_t) override {
    if (auto log = log_at(frame, pc, top, gas)) logs.push_back(std::move(*log));
    if (frame.code.begin()[pc] == op_selfdestruct && top > frame.empty)
      add(frame.message.recipient, to_address(*top), frame.self.account.balance);
  }
  void call_begins(const Message& message) override {
    calls_.push_back(logs.size());
    if (message.kind != CallKind::delegatecall && message.kind != CallKind::callcode)
      add(message.sender, message.recipient, message.value);
  }
  void call_ends(const Message&, const CallResult& result) override {
    if (result.outcome != Outcome::success) logs.resize(calls_.back());
    calls_.pop_back();
  }

  std::vector<LogEntry> logs;

 private:
  void add(const Address& from, const Address& to, const uint256& value) {
    static const Hash transfer = keccak256("Transfer(address,address,uint256)");
    static const Address ether = from_bytes<Address>(Bytes(sizeof(Address::bytes), '\xee'));
    if (!value) return;
    logs.push_back({.address = ether,
                    .topics = {transfer, to_hash(to_uint256(from)), to_hash(to_uint256(to))},
                    .data = Bytes(to_hash(value).view())});
  }

  std::vector<size_t> calls_;  // how many logs there were before each that has not ended
};

}  // namespace asterism::ledgers
