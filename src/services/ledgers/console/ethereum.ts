// Ethereum's values for people: amounts, and calls and events of well-known contracts.
import {call} from "console/src/live";

export const ask = (...calls: [string, ...unknown[]][]) => call("/ledgers/ethereum", ...calls);
export const change = (...calls: [string, ...unknown[]][]) => call("/ledgers/ethereum/change", ...calls);

export interface Block {
  number: string;
  hash: string;
  parentHash: string;
  timestamp: string;
  gasUsed: string;
  gasLimit: string;
  baseFeePerGas: string;
  miner: string;
  size: string;
  transactions: string[];
}
export interface Transaction {
  hash: string;
  from: string;
  to: string | null;
  value: string;
  gas: string;
  gasPrice: string;
  nonce: string;
  input: string;
  blockNumber: string | null;
}
export interface Receipt {
  status: string;
  gasUsed: string;
  effectiveGasPrice: string;
  contractAddress: string | null;
  logs: {address: string; topics: string[]; data: string}[];
}

// ERC-20, ERC-721, ownership and wrapped ether: by the first bytes of the signature's hash.
const functions: Record<string, string> = {
  "0xa9059cbb": "transfer(address to, uint256 amount)",
  "0x095ea7b3": "approve(address spender, uint256 amount)",
  "0x23b872dd": "transferFrom(address from, address to, uint256 amount)",
  "0x40c10f19": "mint(address to, uint256 amount)",
  "0x42966c68": "burn(uint256 amount)",
  "0xa22cb465": "setApprovalForAll(address operator, bool approved)",
  "0x42842e0e": "safeTransferFrom(address from, address to, uint256 token)",
  "0xf2fde38b": "transferOwnership(address owner)",
  "0x715018a6": "renounceOwnership()",
  "0xd0e30db0": "deposit()",
  "0x2e1a7d4d": "withdraw(uint256 amount)",
};
const events: Record<string, string> = {
  "0xddf252ad1be2c89b69c2b068fc378daa952ba7f163c4a11628f55a4df523b3ef": "Transfer(address from, address to, uint256 value)",
  "0x8c5be1e5ebec7d5bd14f71427d1e84f3dd0314c0f7b2291e5b200ac8c7c3b925": "Approval(address owner, address spender, uint256 value)",
  "0x17307eab39ab6107e8899845ad3d59bd9653f200f220920489ca2b5937696c31": "ApprovalForAll(address owner, address operator, bool approved)",
  "0x8be0079c531659141344cd1fd0a4f28419497f9722a3daafe3b4186f6b6457e0": "OwnershipTransferred(address from, address to)",
  "0xe1fffcc4923d04b559f4d29a8bfc6cda04eb5b0d3c460751c2402c5c5cc9109c": "Deposit(address to, uint256 amount)",
  "0x7fcf532c15f0a6db0bd6d0e038bea71d30d808c7d98cb3bf7268a95bf5081b65": "Withdrawal(address from, uint256 amount)",
};

/** "transfer(to: 0x…, amount: 5)". Each parameter is a word of 32 bytes; nothing where they do not fit the signature. */
function decode(signature: string | undefined, words: string): string | undefined {
  const [, name, list] = /^(\w+)\((.*)\)$/.exec(signature ?? "") ?? [];
  const parameters = list ? list.split(", ") : [];
  if (name === undefined || words.length !== parameters.length * 64) return undefined;
  const values = parameters.map((parameter, i) => {
    const [type, label] = parameter.split(" "), word = words.slice(i * 64, i * 64 + 64);
    const value = type === "address" ? `0x${word.slice(24)}` : type === "bool" ? String(BigInt(`0x${word}`) !== 0n)
                : String(BigInt(`0x${word}`));
    return `${label}: ${value}`;
  });
  return `${name}(${values.join(", ")})`;
}

export function describeInput(input: string): string {
  return decode(functions[input.slice(0, 10)], input.slice(10)) ?? input;
}

/** Parameters with an index are topics, and come first in all events above. */
export function describeEvent(topics: string[], data: string): string {
  const words = [...topics.slice(1), data].map((text) => text.slice(2)).join("");
  return decode(events[topics[0] ?? ""], words) ?? [...topics, data].join(" ");
}

export function number(hex: string): number {
  return Number(BigInt(hex));
}

/** Without a bound on its digits it is exact. */
export function ether(wei: string | bigint, digits = 18): string {
  const text = String(BigInt(wei)).padStart(19, "0");
  const fraction = text.slice(-18).slice(0, digits).replace(/0+$/, "");
  return `${BigInt(text.slice(0, -18)).toLocaleString("en")}${fraction && `.${fraction}`} ETH`;
}

/** Of a number of ether with up to 18 decimals. */
export function wei(amount: string): string {
  const [whole, fraction = ""] = amount.split(".");
  return `0x${BigInt(`${whole || 0}${fraction.padEnd(18, "0")}`).toString(16)}`;
}
