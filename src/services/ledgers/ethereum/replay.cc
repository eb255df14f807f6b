// The commands that only the logs of earlier releases have.
#include "services/ledgers/ethereum/developer_chain.h"
#include "services/ledgers/ethereum/development_accounts.h"
#include "services/ledgers/ethereum/fill.h"

namespace asterism::ledgers {

Result<Bytes> DeveloperChain::run(const command::Send& send) {
  const Address& from = send.request.from;
  const Hash* key = find_key(from);
  TRY_STATUS(check_sender(from, key));
  const uint64_t nonce = reader_.next_nonce(from, state_.account(from).value_or(Account{}).nonce);
  return sign_and_take(fill(send.request, nonce, next_header(reader_, now_s()), settings_.chain_id()), from, key);
}

Result<Bytes> DeveloperChain::run(const command::TakeSnapshot&) { return take_snapshot(std::nullopt); }

}  // namespace asterism::ledgers
