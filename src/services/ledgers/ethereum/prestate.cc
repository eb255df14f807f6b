#include "services/ledgers/ethereum/prestate.h"

namespace asterism::ledgers {
namespace {

using Slots = std::map<uint256, uint256>;

json::object account_json(const Account& account, BytesView code, const Slots& slots, bool with_zeros) {
  json::object out{{"balance", quantity(account.balance)}};
  if (account.nonce != 0) out["nonce"] = account.nonce;
  if (!code.empty()) out["code"] = hex(code);
  json::object storage;
  for (const auto& [slot, value] : slots) {
    if (value || with_zeros) storage[std::string(hex(to_hash(slot)).get_string())] = hex(to_hash(value));
  }
  if (!storage.empty()) out["storage"] = std::move(storage);
  return out;
}

Bytes code_of(const WorldState& state, const Account& account) {
  return account.code_hash == empty_keccak ? Bytes{} : Bytes(state.code(account.code_hash)->bytes());
}

}  // namespace

json::object prestate(const WorldState& before, const Participants& participants, const AccessTracer& tracer,
                      const Execution& execution, bool difference) {
  std::map<Address, Slots> seen;
  for (const Address& address : participants) seen[address];
  for (const auto& [address, slots] : tracer.accessed) {
    for (const uint256& slot : slots) seen[address][slot] = before.storage(address, slot);
    seen[address];
  }
  for (const auto& [address, change] : execution.changes) seen[address];

  json::object pre, post;
  for (const auto& [address, slots] : seen) {
    const std::string name(hex(address).get_string());
    const auto account = before.account(address);
    const auto changed = execution.changes.find(address);
    if (!difference) {
      if (account) pre[name] = account_json(*account, code_of(before, *account), slots, true);
      continue;
    }
    if (changed == execution.changes.end()) continue;
    const AccountChange& change = changed->second;
    Slots old;
    for (const auto& [slot, value] : change.storage) old[slot] = before.storage(address, slot);
    if (account) pre[name] = account_json(*account, code_of(before, *account), old, false);
    if (!change.account) continue;
    json::object left = account_json(*change.account, change.code ? Bytes(change.code->bytes()) : Bytes{},
                                     Slots(change.storage.begin(), change.storage.end()), false);
    if (account && account->balance == change.account->balance) left.erase("balance");
    if (account && account->nonce == change.account->nonce) left.erase("nonce");
    post[name] = std::move(left);
  }
  if (difference) return {{"pre", std::move(pre)}, {"post", std::move(post)}};
  return pre;
}

}  // namespace asterism::ledgers
