#include "services/ledgers/ethereum/development_accounts.h"

#include <algorithm>

#include "engine/base/assert.h"
#include "services/ledgers/extended_key.h"

namespace asterism::ledgers {
namespace {

constexpr std::string_view well_known_keys[] = {
    "ac0974bec39a17e36ba4a6b4d238ff944bacb478cbed5efcae784d7bf4f2ff80",
    "59c6995e998f97a5a0044966f0945389dc9e86dae88c7a8412f4603b6b78690d",
    "5de4111afa1a4b94908f83103eb1f1706367c2e68ca870fc3fb9a804cdab365a",
    "7c852118294e51e653712a81e05800f419141751be58f605c371e15141b007a6",
    "47e179ec197488593b187f80a00eb0da91f1b9d0b13f8733639f19c30a34926a",
    "8b3a350cf5c34c9194ca85829a2df0ec3153be0318b5e2d3348e872092edffba",
    "92db14e403b83dfe3df233f83dfa3a0d7096f21ca9b0d6d6b8d88b2b4ec1564e",
    "4bbbf85ce3377467afe5d46f804f221813b2bb87f24d81f60f1fcdbf7cbf4356",
    "dbda1821b80551c9d65939329250298aa3472ba22feea921c0cf5d620ea67b97",
    "2a871d0798f97d79848a013d4936a73bf4cc922c825d33c1cf7073dff6d409c6",
};

Bytes unhex(std::string_view digits) {
  Bytes bytes;
  ASSERT(from_hex(digits, bytes));
  return bytes;
}

}  // namespace

Accounts development_accounts() {
  static const std::vector<DevelopmentAccount> accounts = [] {
    std::vector<DevelopmentAccount> made;
    for (const std::string_view digits : well_known_keys) {
      const Hash key = from_bytes<Hash>(unhex(digits));
      made.push_back({address_of_key(key).value(), key});
    }
    return made;
  }();
  return accounts;
}

Result<std::vector<DevelopmentAccount>> accounts_of_mnemonic(std::string_view words) {
  TRY(const ExtendedKey master, ExtendedKey::of_mnemonic(words));
  std::vector<DevelopmentAccount> accounts;
  for (uint32_t number = 0; number < std::size(well_known_keys); ++number) {
    std::optional<ExtendedKey> key = master;
    for (const uint32_t step : {hardened + 44, hardened + 60, hardened, 0u, number})
      if (key) key = key->child(step);
    if (!key) return fail(ErrorCode::invalid_argument, "this mnemonic gives no key");
    accounts.push_back({address_of_key(*key->private_key).value(), *key->private_key});
  }
  return accounts;
}

std::vector<Address> addresses_of(Accounts accounts) {
  std::vector<Address> addresses;
  for (const DevelopmentAccount& account : accounts) addresses.push_back(account.address);
  return addresses;
}

const Hash* find_key(const Address& account, Accounts accounts) {
  const auto found = std::ranges::find(accounts, account, &DevelopmentAccount::address);
  return found == accounts.end() ? nullptr : &found->key;
}

Address deployment_proxy() { return from_bytes<Address>(unhex("4e59b44847b379578588920ca78fbf26c0b4956c")); }

Bytes deployment_proxy_code() {
  return unhex(
      "7fffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffe03601600081602082378035828234f580151560395781"
      "82fd5b8082525050506014600cf3");
}

StateChanges development_state(const WorldState& state, const std::vector<Address>& funded) {
  StateChanges accounts;
  const uint256 ether = 1'000'000'000'000'000'000;
  for (const Address& each : funded) {
    Account account = state.account(each).value_or(Account{});
    account.balance = ether * development_balance_ethers;
    accounts[each].account = account;
  }
  Account proxy = state.account(deployment_proxy()).value_or(Account{.nonce = 1});
  if (proxy.code_hash != empty_keccak) return accounts;
  const auto code = std::make_shared<const Code>(deployment_proxy_code());
  proxy.code_hash = keccak256(code->bytes());
  accounts[deployment_proxy()] = {.account = proxy, .code = code};
  return accounts;
}

}  // namespace asterism::ledgers
