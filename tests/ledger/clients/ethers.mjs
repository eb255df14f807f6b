// A contract's life with ethers, each step through another node.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { Contract, ContractFactory, JsonRpcProvider, Wallet, WebSocketProvider, parseEther, verifyMessage, verifyTypedData } from "ethers";

const { abi, bytecode } = JSON.parse(readFileSync("Shop.json", "utf8"));
const addresses = process.argv.slice(2);
// ethers remembers answers for 250 ms, in which this chain makes blocks.
const nodes = addresses.map((address) => new JsonRpcProvider(`http://${address}`, undefined, { cacheTimeout: -1, pollingInterval: 100 }));
const owner = await nodes[0].getSigner(0);

// Resolves when the provider has called the method so often from now on, and has the answers.
function answers(provider, method, count) {
  const send = provider.send.bind(provider);
  return new Promise((resolve) => {
    provider.send = async (name, parameters) => {
      const result = await send(name, parameters);
      if (name === method && --count === 0) resolve();
      return result;
    };
  });
}

const shop = await new ContractFactory(abi, bytecode, owner).deploy();
await shop.waitForDeployment();
const address = await shop.getAddress();
const at = (node, runner) => new Contract(address, abi, runner ?? nodes[node]);
assert.equal(await at(2).owner(), await owner.getAddress());

// ethers makes a filter, then notes the latest block, and asks the filter again only after a later one.
const watching = answers(nodes[1], "eth_blockNumber", 1);
const heard = new Promise((resolve) => at(1).on("Sold", (to, amount) => resolve([to, amount])));
await watching;
const receipt = await (await at(1, await nodes[1].getSigner(1)).sell(5n, { value: parseEther("1") })).wait();
assert.equal(receipt.status, 1);
assert.equal(await at(2).sold(), 5n);
assert.equal(await nodes[0].getBalance(address), parseEther("1"));
assert.deepEqual(await heard, [receipt.from, 5n]);
const [event] = await at(0).queryFilter("Sold", 0);
assert.equal(event.args.amount, 5n);
assert.equal((await at(2).queryFilter(at(2).filters.Sold(await owner.getAddress()), 0)).length, 0);

// Reverts have their reasons.
await assert.rejects(at(2).sell.staticCall(0n), { reason: "nothing to sell" });
await assert.rejects(at(1, owner).sell(0n), /nothing to sell/);
const tooMany = await at(0).sell.staticCall(101n).catch((error) => error);
assert.equal(tooMany.revert.name, "TooMany");
assert.equal(tooMany.revert.args[0], 101n);

// A key of one's own; many transactions at once.
const wallet = Wallet.createRandom(nodes[2]);
await (await owner.sendTransaction({ to: wallet.address, value: parseEther("2") })).wait();
const nonce = await wallet.getNonce();
const stranger = Wallet.createRandom().address;
const sent = await Promise.all([3, 1, 0, 2].map((i) => wallet.sendTransaction({ to: stranger, value: 1n, nonce: nonce + i })));
for (const each of sent) assert.equal((await each.wait()).status, 1);
assert.equal(await wallet.getNonce(), nonce + 4);

assert.equal(verifyMessage("hello", await owner.signMessage("hello")), await owner.getAddress());
const typed = [{ name: "shop", chainId: 31337 }, { Order: [{ name: "amount", type: "uint256" }, { name: "to", type: "address" }] }, { amount: 5, to: address }];
assert.equal(verifyTypedData(...typed, await owner.signTypedData(...typed)), await owner.getAddress());

// WebSockets: blocks and events as they come.
const socket = new WebSocketProvider(`ws://${addresses[2]}`);
const subscribed = answers(socket, "eth_subscribe", 2);
const block = new Promise((resolve) => socket.on("block", resolve));
const pushed = new Promise((resolve) => new Contract(address, abi, socket).on("Sold", (to, amount) => resolve(amount)));
await subscribed;
await (await at(0, owner).sell(9n)).wait();
assert.equal(await pushed, 9n);
assert.equal(typeof await block, "number");
await socket.destroy();

// Snapshots.
const snapshot = await nodes[0].send("evm_snapshot", []);
await (await at(1, owner).sell(10n)).wait();
assert.equal(await at(2).sold(), 24n);
assert.equal(await nodes[1].send("evm_revert", [snapshot]), true);
assert.equal(await at(2).sold(), 14n);
// What takes long leaves the node free for others.
const long = at(0).hash(20000n);
const begun = Date.now();
await nodes[0].getBlockNumber();
const waited = Date.now() - begun;
assert.match(await long, /^0x/);
assert.ok(waited < 500, `another call waited ${waited} ms`);
nodes.forEach((node) => node.destroy());
console.log("ethers: all is well");
