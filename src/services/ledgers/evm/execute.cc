#include "services/ledgers/evm/execute.h"

#include <algorithm>
#include <limits>

#include "services/ledgers/evm/fees.h"

namespace asterism::ledgers {
namespace {

constexpr uint64_t authorization_gas = 25000, authorization_gas_of_present = 12500;  // EIP-7702
constexpr uint64_t transaction_gas_max = uint64_t{1} << 24;                          // EIP-7825
constexpr uint64_t transaction_blobs_max = 6;                                        // EIP-7594

template <class... Args>
std::unexpected<Error> refuse_transaction(fmt::format_string<Args...> format, Args&&... args) {
  return fail(ErrorCode::invalid_argument, format, std::forward<Args>(args)...);
}

/// a * b + c, or the largest number where that does not fit: no account has so much.
uint256 saturated_sum(const uint256& a, uint64_t b, const uint256& c) {
  const uint256 most = ~uint256{};
  if (b != 0 && a > most / b) return most;
  const uint256 product = a * b;
  return product > most - c ? most : product + c;
}

Revision first_revision(TransactionType type) {
  constexpr std::array revisions = {Revision::frontier, Revision::berlin, Revision::london, Revision::cancun,
                                    Revision::prague};
  return revisions[static_cast<size_t>(type)];
}

/// One transaction on its way.
class Transition {
 public:
  Transition(const Transaction& transaction, const Address& sender, const WorldState& world, const BlockContext& block,
             Revision revision, const ExecutionOptions& options)
      : transaction_(transaction),
        block_(block),
        revision_(revision),
        options_(options),
        state_(world, revision),
        sender_(state_.entry(sender)),
        context_{.origin = sender, .gas_price = gas_price(), .blob_hashes = transaction.blob_hashes} {}

  Status check();
  Execution run(Workspaces& workspaces);

 private:
  Status check_form() const;
  Status check_blobs() const;
  Status check_fees() const;
  Status check_sender();
  uint256 gas_price() const;
  uint64_t blob_gas() const { return transaction_.blob_hashes.size() * gas_per_blob; }
  void warm_up_accounts();
  void apply(const Authorization& authorization);
  CallResult start(Machine& machine, int64_t gas, Execution& execution);
  uint64_t settle(int64_t gas_left, uint64_t floor);

  const Transaction& transaction_;
  const BlockContext& block_;
  const Revision revision_;
  const ExecutionOptions& options_;
  JournaledState state_;
  AccountEntry& sender_;
  const TransactionContext context_;
};

uint256 Transition::gas_price() const {
  if (revision_ < Revision::london) return transaction_.max_fee_per_gas;
  if (transaction_.max_fee_per_gas < block_.base_fee) return transaction_.max_fee_per_gas;  // only in questions
  const uint256 tip = std::min(transaction_.max_priority_fee_per_gas, transaction_.max_fee_per_gas - block_.base_fee);
  return block_.base_fee + tip;
}

Status Transition::check_form() const {
  const TransactionType type = transaction_.type;
  if (revision_ < first_revision(type)) return refuse_transaction("transaction type not supported");
  if (transaction_.chain_id && *transaction_.chain_id != block_.chain_id) {
    return refuse_transaction("invalid chain id: have {}, want {}", *transaction_.chain_id, block_.chain_id);
  }
  if (!transaction_.to && revision_ >= Revision::shanghai && transaction_.data.size() > block_.init_code_bytes_max()) {
    return refuse_transaction("max initcode size exceeded: code size {} limit {}", transaction_.data.size(),
                              block_.init_code_bytes_max());
  }
  if (!transaction_.to && type >= TransactionType::blob)
    return refuse_transaction("this type of transaction creates no contract");
  if (type == TransactionType::set_code && transaction_.authorizations.empty()) {
    return refuse_transaction("set code transaction with an empty authorization list");
  }
  return {};
}

/// EIP-4844.
Status Transition::check_blobs() const {
  if (transaction_.type != TransactionType::blob) return {};
  const size_t count = transaction_.blob_hashes.size();
  if (count == 0) return refuse_transaction("blob transaction without blobs");
  const uint64_t most =
      revision_ >= Revision::osaka ? std::min(block_.blobs_max, transaction_blobs_max) : block_.blobs_max;
  if (count > most) return refuse_transaction("too many blobs in transaction: have {}, permitted {}", count, most);
  if (std::ranges::any_of(transaction_.blob_hashes, [](const Hash& hash) { return hash.bytes[0] != 1; })) {
    return refuse_transaction("blob hash with an invalid version");
  }
  if (transaction_.max_fee_per_blob_gas < block_.blob_base_fee && !options_.is_question) {
    return refuse_transaction("max fee per blob gas less than block blob gas fee");
  }
  return {};
}

Status Transition::check_fees() const {
  const auto [gas, floor] = intrinsic_gas(transaction_, revision_);
  if (transaction_.gas_limit < gas) {
    return refuse_transaction("intrinsic gas too low: have {}, want {}", transaction_.gas_limit, gas);
  }
  if (transaction_.gas_limit < floor) {
    return refuse_transaction("insufficient gas for floor data gas cost: have {}, want {}", transaction_.gas_limit,
                              floor);
  }
  if (transaction_.gas_limit > std::numeric_limits<int64_t>::max()) return refuse_transaction("gas limit too high");
  if (options_.is_question) return {};
  if (transaction_.gas_limit > block_.gas_limit) return refuse_transaction("gas limit of the block exceeded");
  if (revision_ >= Revision::osaka && transaction_.gas_limit > transaction_gas_max) {
    return refuse_transaction("transaction gas limit too high: have {}, most {}", transaction_.gas_limit,
                              transaction_gas_max);
  }
  if (revision_ < Revision::london) return {};
  if (transaction_.max_priority_fee_per_gas > transaction_.max_fee_per_gas) {
    return refuse_transaction("max priority fee per gas higher than max fee per gas");
  }
  if (transaction_.max_fee_per_gas < block_.base_fee) {
    return refuse_transaction("max fee per gas less than block base fee: maxFeePerGas: {}, baseFee: {}",
                              to_string(transaction_.max_fee_per_gas), to_string(block_.base_fee));
  }
  return {};
}

Status Transition::check_sender() {
  const Account& account = sender_.account;
  const uint256 cost = saturated_sum(transaction_.max_fee_per_gas, transaction_.gas_limit,
                                     saturated_sum(transaction_.max_fee_per_blob_gas, blob_gas(), transaction_.value));
  if (account.balance < cost) {
    return refuse_transaction("insufficient funds for gas * price + value: have {}, want {}",
                              to_string(account.balance), to_string(cost));
  }
  if (options_.is_question) return {};
  if (transaction_.nonce != account.nonce) {
    return refuse_transaction("nonce too {}: next nonce {}, tx nonce {}",
                              transaction_.nonce < account.nonce ? "low" : "high", account.nonce, transaction_.nonce);
  }
  if (account.nonce == std::numeric_limits<uint64_t>::max())
    return refuse_transaction("nonce has max value");  // EIP-2681
  const Code& code = *state_.code(sender_);
  if (code.size() > 0 && !code.delegate() && !options_.sender_may_have_code)
    return refuse_transaction("sender not an eoa");
  return {};
}

Status Transition::check() {
  TRY_STATUS(check_form());
  TRY_STATUS(check_blobs());
  TRY_STATUS(check_fees());
  return check_sender();
}

/// Accounts and slots that the transaction names count as accessed from its start (EIP-2929, EIP-2930, EIP-3651).
void Transition::warm_up_accounts() {
  if (revision_ < Revision::berlin) return;
  state_.warm_up(sender_);
  if (transaction_.to) state_.warm_up(state_.entry(*transaction_.to));
  if (revision_ >= Revision::shanghai) state_.warm_up(state_.entry(block_.coinbase));
  for (const AccessListEntry& listed : transaction_.access_list) {
    AccountEntry& entry = state_.entry(listed.address);
    state_.warm_up(entry);
    for (const uint256& key : listed.keys) state_.warm_up(state_.slot(entry, key));
  }
}

/// EIP-7702. Void authorizations are passed over.
void Transition::apply(const Authorization& authorization) {
  if (authorization.chain_id && authorization.chain_id != block_.chain_id) return;
  if (authorization.nonce == std::numeric_limits<uint64_t>::max()) return;
  const std::optional<Address> signer = authority_of(authorization);
  if (!signer) return;
  AccountEntry& authority = state_.entry(*signer);
  state_.warm_up(authority);
  const std::shared_ptr<const Code> code = state_.code(authority);
  if ((code->size() > 0 && !code->delegate()) || authority.account.nonce != authorization.nonce) return;
  if (authority.exists) state_.add_refund(authorization_gas - authorization_gas_of_present);
  const Bytes delegation = Bytes(delegation_prefix).append(authorization.address.view());
  state_.set_code(authority, std::make_shared<const Code>(authorization.address ? BytesView(delegation) : BytesView{}));
  state_.set_nonce(authority, authorization.nonce + 1);
}

CallResult Transition::start(Machine& machine, int64_t gas, Execution& execution) {
  Message message{.gas = gas, .sender = sender_.address, .value = transaction_.value, .input = transaction_.data};
  if (!transaction_.to) {
    message.kind = CallKind::create;
    message.recipient = contract_address(sender_.address, sender_.account.nonce);
    execution.created = message.recipient;
    return machine.create(message);
  }
  message.recipient = message.code_address = *transaction_.to;
  const std::shared_ptr<const Code> code = state_.code(state_.entry(*transaction_.to));
  if (revision_ >= Revision::prague && code->delegate()) state_.warm_up(state_.entry(*code->delegate()));
  return machine.call(message);
}

/// Pays back what was not used, and the block's producer; returns what was.
uint64_t Transition::settle(int64_t gas_left, uint64_t floor) {
  uint64_t used = transaction_.gas_limit - static_cast<uint64_t>(gas_left);
  const uint64_t refund_most = used / (revision_ >= Revision::london ? 5 : 2);  // EIP-3529
  used -= std::min(static_cast<uint64_t>(state_.refund()), refund_most);
  used = std::max(used, floor);
  const uint256& price = context_.gas_price;
  const uint256 burnt = revision_ >= Revision::london ? std::min(block_.base_fee, price) : uint256{};
  state_.add_balance(sender_, price * (transaction_.gas_limit - used));
  state_.add_balance(state_.entry(block_.coinbase), (price - burnt) * used);
  return used;
}

Execution Transition::run(Workspaces& workspaces) {
  const auto [intrinsic, floor] = intrinsic_gas(transaction_, revision_);
  const uint256 blob_gas_price =
      std::min(block_.blob_base_fee, transaction_.max_fee_per_blob_gas);  // less in questions
  state_.subtract_balance(sender_, context_.gas_price * transaction_.gas_limit + blob_gas_price * blob_gas());
  if (transaction_.to) state_.set_nonce(sender_, sender_.account.nonce + 1);  // a creation does it itself
  warm_up_accounts();
  for (const Authorization& authorization : transaction_.authorizations) apply(authorization);
  Machine machine(revision_, block_, context_, state_, workspaces, options_.tracer);
  Execution execution{.gas_price = context_.gas_price};
  const CallResult result = start(machine, static_cast<int64_t>(transaction_.gas_limit - intrinsic), execution);
  execution.outcome = result.outcome;
  execution.output = result.output;
  execution.gas_used = settle(result.gas_left, floor);
  execution.gas_before_refund = std::max(transaction_.gas_limit - static_cast<uint64_t>(result.gas_left), floor);
  execution.logs = state_.take_logs();
  execution.changes = state_.changes();
  return execution;
}

}  // namespace

IntrinsicGas intrinsic_gas(const Transaction& transaction, Revision revision) {
  const auto zeros = static_cast<uint64_t>(std::ranges::count(transaction.data, '\0'));
  const uint64_t others = transaction.data.size() - zeros;
  constexpr uint64_t base = 21000;
  uint64_t gas = base + 4 * zeros + others * (revision >= Revision::istanbul ? 16 : 68);  // EIP-2028
  if (!transaction.to) {
    if (revision >= Revision::homestead) gas += 32000;                                   // EIP-2
    if (revision >= Revision::shanghai) gas += (transaction.data.size() + 31) / 32 * 2;  // EIP-3860
  }
  for (const AccessListEntry& entry : transaction.access_list) gas += 2400 + 1900 * entry.keys.size();
  gas += authorization_gas * transaction.authorizations.size();
  return {gas, revision >= Revision::prague ? base + 10 * (zeros + 4 * others) : 0};
}

Bloom bloom_of(const std::vector<LogEntry>& logs) {
  Bloom bloom;
  const auto add = [&](BytesView value) {
    const Hash hash = keccak256(value);
    for (size_t i = 0; i < 6; i += 2) {
      const size_t bit = (hash.bytes[i] << 8 | hash.bytes[i + 1]) % 2048;
      bloom.bytes[255 - bit / 8] |= static_cast<uint8_t>(1 << bit % 8);
    }
  };
  for (const LogEntry& log : logs) {
    add(log.address.view());
    for (const Hash& topic : log.topics) add(topic.view());
  }
  return bloom;
}

Status check_transaction(const Transaction& transaction, const Address& sender, const WorldState& world,
                         const BlockContext& block, Revision revision, const ExecutionOptions& options) {
  return Transition(transaction, sender, world, block, revision, options).check();
}

Result<Execution> execute(const Transaction& transaction, const Address& sender, const WorldState& world,
                          const BlockContext& block, Revision revision, Workspaces& workspaces,
                          const ExecutionOptions& options) {
  Transition transition(transaction, sender, world, block, revision, options);
  TRY_STATUS(transition.check());
  return transition.run(workspaces);
}

}  // namespace asterism::ledgers
