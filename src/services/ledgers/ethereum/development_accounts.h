// The accounts that chains of developers have from the start. Their keys are public: they follow from the mnemonic
// "test test test test test test test test test test test junk" (BIP 39, path m/44'/60'/0'/0/N).
#pragma once

#include <span>
#include <vector>

#include "engine/base/result.h"
#include "services/ledgers/evm/signature.h"
#include "services/ledgers/evm/world_state.h"

namespace asterism::ledgers {

struct DevelopmentAccount {
  Address address{};
  Hash key{};
};

using Accounts = std::span<const DevelopmentAccount>;

Accounts development_accounts();
/// As many, of another mnemonic. Errors: invalid_argument.
Result<std::vector<DevelopmentAccount>> accounts_of_mnemonic(std::string_view words);
std::vector<Address> addresses_of(Accounts accounts);
/// Null where the account is none of them.
const Hash* find_key(const Address& account, Accounts accounts = development_accounts());

/// What each of them has, and the contract at the address that tools expect it at, with which they create others
/// (Arachnid's deterministic deployment proxy).
inline constexpr uint64_t development_balance_ethers = 10'000;
Address deployment_proxy();
Bytes deployment_proxy_code();
/// The changes that give a state all of this. Nonces and codes that are there stay.
StateChanges development_state(const WorldState& state,
                               const std::vector<Address>& funded = addresses_of(development_accounts()));

}  // namespace asterism::ledgers
