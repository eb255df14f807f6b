#include "services/ledgers/cli/chain_access.h"

#include "front/command/ask_nodes.h"
#include "front/command/open_cluster.h"
#include "front/command/output.h"

namespace asterism {

namespace json = boost::json;
using ledgers::uint256;

constexpr Duration answer_limit = 60s, receipt_poll = 200ms;
constexpr size_t ether_digits = 18, gwei_digits = 9;

Result<std::unique_ptr<ChainAccess>> ChainAccess::open(RealCore& core, const std::string& data) {
  TRY(auto service, open_service(core, data, "ethereum", "serve no chain: it needs ethereum_port"));
  std::unique_ptr<ChainAccess> access(new ChainAccess(core, std::move(service.tls)));
  for (const NodeConfig& node : service.nodes) {
    HttpHeaders headers = headers_for(node);
    headers.emplace_back("Content-Type", "application/json");
    access->nodes_.push_back({node.service_address("ethereum"), std::move(headers)});
  }
  return access;
}

Task<Result<json::value>> ChainAccess::call(std::string method, json::array parameters) {
  const Bytes request = json::serialize(
      json::object{{"jsonrpc", "2.0"}, {"id", 1}, {"method", method}, {"params", std::move(parameters)}});
  Error last{ErrorCode::unavailable, "no node serves the chain"};
  for (const auto& [node, headers] : nodes_) {
    const auto response = co_await http_call(tls_ ? *tls_ : core_.network(), {.to = node,
                                                                              .method = HttpMethod::post,
                                                                              .headers = headers,
                                                                              .body = request,
                                                                              .limit = answer_limit,
                                                                              .response_bytes_max = 64 << 20});
    if (!response) {
      last = response.error();
      // Another node must not do again what this one may have done.
      if (last.code == ErrorCode::unavailable) continue;
      break;
    }
    json::error_code error;
    const json::value answer = json::parse(response->body, error);
    const json::object* members = answer.if_object();
    if (members == nullptr) co_return fail(ErrorCode::corrupt, "{} answered something else", node.to_string());
    if (const json::value* result = members->if_contains("result")) co_return *result;
    const json::value* refusal = members->if_contains("error");
    const json::value* message =
        refusal != nullptr && refusal->is_object() ? refusal->get_object().if_contains("message") : nullptr;
    const bool said = message != nullptr && message->is_string();
    co_return fail(ErrorCode::invalid_argument, "{}",
                   said ? printable(message->get_string()) : "the chain refused without a reason");
  }
  co_return fail(last);
}

Task<Result<json::object>> ChainAccess::send(json::object transaction) {
  CO_TRY(const json::value hash, co_await call("eth_sendTransaction", {std::move(transaction)}));
  while (true) {
    CO_TRY(const json::value receipt, co_await call("eth_getTransactionReceipt", {hash}));
    if (receipt.is_object()) co_return receipt.get_object();
    co_await sleep_for(receipt_poll);
  }
}

Result<uint256> parse_amount(std::string_view text) {
  const auto refuse = [&] {
    return fail(ErrorCode::invalid_argument, "'{}' is no amount: write 1.5ether, 20gwei or wei", text);
  };
  std::string_view number = text;
  size_t digits = 0;
  for (const auto& [unit, its_digits] : {std::pair("gwei", gwei_digits), {"ether", ether_digits}, {"wei", size_t{0}}}) {
    if (!number.ends_with(unit)) continue;
    number.remove_suffix(std::string_view(unit).size());
    digits = its_digits;
    break;
  }
  const size_t point = std::min(number.find('.'), number.size());
  std::string whole(number.substr(0, point));
  const std::string_view part = number.substr(std::min(point + 1, number.size()));
  if (number.empty() || part.size() > digits || number.starts_with("0x")) return refuse();
  whole.append(part).append(digits - part.size(), '0');
  const auto parsed = ledgers::parse_uint256(whole);
  if (!parsed) return refuse();
  return *parsed;
}

std::string ether_text(const uint256& wei) {
  std::string digits = ledgers::to_decimal(wei);
  if (digits.size() <= ether_digits) digits.insert(0, ether_digits + 1 - digits.size(), '0');
  digits.insert(digits.size() - ether_digits, ".");
  digits.erase(digits.find_last_not_of('0') + 1);
  if (digits.ends_with('.')) digits.pop_back();
  return digits;
}

uint256 number_in(const json::value& value) {
  return value.is_string() ? ledgers::parse_uint256(std::string_view(value.get_string())).value_or(0) : uint256{};
}

}  // namespace asterism
