#include "services/ledgers/ethereum/local_methods.h"

#include <unordered_map>

#include "services/ledgers/ethereum/development_accounts.h"
#include "services/ledgers/ethereum/typed_data.h"

namespace asterism::ledgers {
namespace {

/// r, s and v in one.
json::value sign_with(RpcCall& call, const Address& account, const Hash& digest) {
  const Signature signature = sign_as(call, account, digest);
  Bytes bytes(to_hash(signature.r).view());
  bytes += to_hash(signature.s).view();
  bytes.push_back(signature.odd_y ? 28 : 27);
  return hex(bytes);
}

/// EIP-191.
Hash message_hash(BytesView message) {
  return keccak256(
      fmt::format("\x19"
                  "Ethereum Signed Message:\n{}{}",
                  message.size(), message));
}

json::value eth_sign(RpcCall& call) {
  return sign_with(call, call.address(call.at(0)), message_hash(call.data(call.at(1))));
}
json::value personal_sign(RpcCall& call) {
  return sign_with(call, call.address(call.at(1)), message_hash(call.data(call.at(0))));
}
json::value sign_typed_data(RpcCall& call) {
  json::value data = call.at(1);
  if (data.is_string()) {
    json::error_code error;
    data = json::parse(std::string(data.get_string()), error);
  }
  const Result<Hash> digest = typed_data_hash(data);
  if (!digest) call.fail({.code = RpcError::invalid_parameters, .message = digest.error().message});
  return sign_with(call, call.address(call.at(0)), digest.value_or(Hash{}));
}

const std::unordered_map<std::string_view, LocalMethod> local_method_table = {
    {"net_listening", {[](RpcCall&) { return json::value(true); }}},
    {"net_peerCount", {[](RpcCall&) { return quantity(0); }}},
    {"web3_clientVersion", {[](RpcCall&) { return json::value(client_version); }}},
    {"web3_sha3", {[](RpcCall& call) { return hex(keccak256(call.data(call.at(0)))); }, 1}},
    {"eth_syncing", {[](RpcCall&) { return json::value(false); }}},
    {"eth_mining", {[](RpcCall&) { return json::value(true); }}},
    {"eth_sign", {eth_sign, 2}},
    {"personal_sign", {personal_sign, 3}},
    {"eth_signTypedData", {sign_typed_data, 2}},
    {"eth_signTypedData_v4", {sign_typed_data, 2}},
};

}  // namespace

Signature sign_as(RpcCall& call, const Address& account, const Hash& digest) {
  const Hash* key = find_key(account, call.accounts());
  if (key == nullptr) call.fail({.code = RpcError::refused, .message = "unknown account: the node has no key for it"});
  return call.failure() ? Signature{} : sign(digest, *key).value_or(Signature{});
}

const LocalMethod* find_local_method(std::string_view name) {
  const auto found = local_method_table.find(name);
  return found == local_method_table.end() ? nullptr : &found->second;
}

}  // namespace asterism::ledgers
