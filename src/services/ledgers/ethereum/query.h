// Methods of JSON-RPC that change nothing: functions of what is stored. They may run on any thread, on a map that stays
// as it is meanwhile.
#pragma once

#include "services/ledgers/ethereum/chain_reader.h"
#include "services/ledgers/ethereum/rpc_call.h"

namespace asterism::ledgers {

/// Answers larger than this are refused.
inline constexpr size_t answer_bytes_max = 32 << 20;

/// A question about what was before the fork: for the chain that this one began from.
struct EarlierQuestion {
  static constexpr BytesView member = "\"earlier\":";  // in the place of a response's result

  std::string method{};
  json::array parameters{};
  json::array later{};  // what this chain has found itself, where the result is a list
  ForkPoint fork{};     // the other one's blocks after this are none of this chain

  json::value to_json() const;
  static EarlierQuestion from_json(const json::value& value);
};

struct Query {
  RpcCall& call;
  const ChainReader& chain;
  uint64_t now_s = 0;
  Bytes text{};                        // the result where it is long: JSON already
  std::vector<std::string> printed{};  // by contracts
  std::optional<EarlierQuestion> earlier{};
  bool must_be_quick = false;
  bool has_given_up = false;  // it must be quick, and has found that its answer is long

  /// The other chain answers instead, by default the call as it came: this query's own result is discarded.
  json::value ask_earlier() { return ask_earlier(call.method(), call.parameters()); }
  json::value ask_earlier(std::string_view method, json::array parameters, json::array later = {});

  /// Of a number, a tag like "latest", or an object with either (EIP-1898); none: the head. Nothing where there is no
  /// such block, or it is known by its hash to the other chain alone.
  std::optional<uint64_t> find_block(const json::value& which);
  /// The block whose state is requested: state before the fork is the other chain's. Where there is no such block, the
  /// call fails.
  uint64_t block_number(const json::value& which);
  /// The other chain has the contents of blocks up to the fork.
  bool is_earlier(uint64_t block) const { return chain.settings().fork && block <= chain.first(); }
  bool is_fork() const { return chain.settings().fork.has_value(); }
  static bool names_hash(const json::value& which);
  bool failed() const { return call.failure() || chain.failure() || earlier; }
};

struct QueryMethod {
  std::string_view name;
  json::value (*answer)(Query&);
  size_t parameters_max = 0;
  bool quick = false;         // takes no longer than a core may be held up
  bool runs_pending = false;  // for the block "pending" it runs the transactions that wait, and is not quick

  /// `parameters`: JSON.
  bool is_quick_with(BytesView parameters) const {
    constexpr size_t quick_bytes_max = 64 << 10;
    return quick && parameters.size() <= quick_bytes_max && !(runs_pending && parameters.contains("pending"));
  }
};
std::span<const QueryMethod> block_methods();
std::span<const QueryMethod> pool_methods();
std::span<const QueryMethod> state_methods();
std::span<const QueryMethod> trace_methods();
std::span<const QueryMethod> simulation_methods();

/// Null where there is none of that name.
const QueryMethod* find_query(std::string_view name);
/// The members of the response (rpc_call.h), an EarlierQuestion, or an Unknown of the other chain.
Result<Attempt> answer(const QueryMethod& method, Query& query);
/// The same for a method by its name with parameters in JSON, of what the map holds. `printed`: by contracts.
/// Errors: too_large, if it must be quick and has given up.
Result<Attempt> answer(const std::string& method, BytesView parameters, const OrderedMap& map, uint64_t now_s,
                       std::vector<std::string>& printed, bool must_be_quick = false);

}  // namespace asterism::ledgers
