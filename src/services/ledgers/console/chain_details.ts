// One block, transaction or account of Ethereum's chain.
import {facts, h, time, type Child} from "console/src/dom";
import {ask, describeEvent, describeInput, ether, number, type Block, type Receipt, type Transaction} from "./ethereum";
import {count} from "console/src/model";

export function link(what: string, text = what): HTMLElement {
  return h("a", {href: `#chains/${what}`}, text);
}
export function brief(hash: string): string {
  return `${hash.slice(0, 8)}…${hash.slice(-4)}`;
}

/** By a block's number, a hash or an address. Errors: the chain's own, or that there is no such thing. */
export async function describe(what: string): Promise<HTMLElement> {
  if (/^0x[0-9a-f]{40}$/i.test(what)) return await describeAccount(what);
  if (/^\d{1,15}$/.test(what)) {
    const [block] = await ask(["eth_getBlockByNumber", `0x${Number(what).toString(16)}`, false]);
    if (block) return await describeBlock(block);
  } else if (/^0x[0-9a-f]{64}$/i.test(what)) {
    const [transaction, receipt, block] = await ask(["eth_getTransactionByHash", what], ["eth_getTransactionReceipt", what],
                                                    ["eth_getBlockByHash", what, false]);
    if (transaction) return await describeTransaction(transaction, receipt);
    if (block) return await describeBlock(block);
  } else {
    throw new Error("Search for a block's number, a hash (0x and 64 digits) or an address (0x and 40 digits).");
  }
  throw new Error(`The chain has no ${/^0x/.test(what) ? "block or transaction" : "block"} ${what}.`);
}

function detail(title: string, ...content: Child[]): HTMLElement {
  return h("section", {class: "panel found", "aria-label": title}, h("h2", {tabindex: -1}, title), ...content);
}

async function describeBlock(block: Block): Promise<HTMLElement> {
  const at = number(block.number);
  const [head] = await ask(["eth_blockNumber"]);
  return detail(`Block ${at}`, facts(
    ["time", time(number(block.timestamp) * 1000)],
    ["hash", block.hash],
    ["transactions", h("ul", {}, ...block.transactions.map((hash) => h("li", {}, link(hash))),
                       block.transactions.length === 0 && "none")],
    ["gas used", `${number(block.gasUsed).toLocaleString("en")} of ${number(block.gasLimit).toLocaleString("en")}`],
    ["base fee", gwei(block.baseFeePerGas)],
    ["fees go to", link(block.miner)],
    ["size", count(number(block.size), "byte")]),
    h("p", {class: "kinds"}, at > 0 && link(String(at - 1), "← Earlier"), at < number(head) && link(String(at + 1), "Later →")));
}

function gwei(price: string): string {
  return `${(number(price) / 1e9).toLocaleString("en", {maximumFractionDigits: 9})} gwei`;
}

async function describeTransaction(transaction: Transaction, receipt: Receipt | null): Promise<HTMLElement> {
  const outcome = !receipt ? "waits for a block" : receipt.status === "0x1" ? h("span", {class: "fine"}, "succeeded")
                : h("span", {class: "wrong"}, `failed: ${await reason(transaction.hash)}`);
  const gas = number(transaction.gas).toLocaleString("en");
  return detail("Transaction", facts(
    ["hash", transaction.hash],
    ["outcome", outcome],
    ["block", transaction.blockNumber && link(String(number(transaction.blockNumber)))],
    ["from", link(transaction.from)],
    ["to", transaction.to ? link(transaction.to) : "none: it creates a contract"],
    ["created", receipt?.contractAddress && link(receipt.contractAddress)],
    ["value", ether(transaction.value)],
    ["gas", receipt ? `${number(receipt.gasUsed).toLocaleString("en")} of ${gas} at ${gwei(receipt.effectiveGasPrice)}` : gas],
    ["fee", receipt && ether(BigInt(receipt.gasUsed) * BigInt(receipt.effectiveGasPrice))],
    ["nonce", String(number(transaction.nonce))]),
    transaction.input !== "0x" && h("h2", {}, transaction.to ? "Input" : "Code"),
    transaction.input !== "0x" && h("pre", {tabindex: 0}, transaction.to ? describeInput(transaction.input) : transaction.input),
    receipt && receipt.logs.length > 0 && h("h2", {}, "Events"),
    ...(receipt?.logs ?? []).map((log) => facts([brief(log.address), describeEvent(log.topics, log.data)])));
}

/** In words where the contract gave one; else what it returned. The transaction runs once more for it. */
async function reason(hash: string): Promise<string> {
  const [trace] = await ask(["debug_traceTransaction", hash, {tracer: "callTracer", tracerConfig: {onlyTopCall: true}}]);
  return trace.revertReason ?? [trace.error, trace.output].filter(Boolean).join(" ");
}

async function describeAccount(address: string): Promise<HTMLElement> {
  const [balance, nonce, code] = await ask(["eth_getBalance", address, "latest"], ["eth_getTransactionCount", address, "latest"],
                                           ["eth_getCode", address, "latest"]);
  const size = code.length / 2 - 1;
  return detail(size > 0 ? "Contract" : "Account", facts(
    ["address", address],
    ["balance", ether(balance)],
    ["nonce", String(number(nonce))],
    ["code", size > 0 ? count(size, "byte") : "none"]));
}
