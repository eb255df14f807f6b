// What clients and stores may send: calls, typed data, contracts' results, commands.
#include "services/ledgers/ethereum/abi.h"
#include "services/ledgers/ethereum/command_methods.h"
#include "services/ledgers/ethereum/typed_data.h"

using namespace asterism;
using namespace asterism::ledgers;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const BytesView bytes{reinterpret_cast<const char*>(data), size};
  if (auto command = decode_record<Command>(bytes)) (void)decode_record<Command>(encode_record(*command)).value();
  (void)decode_results("f()(string,bytes,int8,bytes4,address)", bytes);

  json::error_code error;
  const json::value parsed = json::parse(bytes, error);
  if (error) return 0;
  (void)typed_data_hash(parsed);
  for (const char* method : {"eth_sendTransaction", "eth_newFilter", "hardhat_setStorageAt", "evm_mine", "hardhat_mine",
                             "evm_setIntervalMining", "hardhat_reset"}) {
    RpcCall call(method, parsed);
    if (!call.failure()) (void)find_command_method(method)->commands(call);
  }
  return 0;
}
