// EIP-7702 with viem: an account runs the code of Shop.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createWalletClient, http, publicActions } from "viem";
import { mnemonicToAccount } from "viem/accounts";
import { foundry } from "viem/chains";

const { abi, bytecode } = JSON.parse(readFileSync("Shop.json", "utf8"));
const local = (addressIndex) => mnemonicToAccount("test ".repeat(11) + "junk", { addressIndex });
const client = createWalletClient({ chain: foundry, transport: http(`http://${process.argv[2]}`) }).extend(publicActions);
const mined = (hash) => client.getTransactionReceipt({ hash });
const { contractAddress } = await mined(await client.deployContract({ abi, bytecode, account: local(7) }));

// The sender signs itself, or the node does.
for (const [account, owner] of [[local(7), local(8)], [local(7).address, local(9)]]) {
  const authorizationList = [await client.signAuthorization({ account: owner, contractAddress })];
  const sale = { abi, address: owner.address, functionName: "sell", args: [3n], account, authorizationList };
  assert.equal((await mined(await client.writeContract(sale))).type, "eip7702");
  assert.equal(await client.readContract({ abi, address: owner.address, functionName: "sold" }), 3n);
}
console.log("delegation: all is well");
