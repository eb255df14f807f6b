// An organisation votes on two payments. Usage: node organisation.mjs URL...
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import {
  ContractFactory, FetchRequest, HDNodeWallet, JsonRpcApiProvider, ZeroAddress, formatEther, id, keccak256, parseEther,
} from "ethers";
import solc from "solc";

const require = createRequire(import.meta.url);
const DAY = 24 * 60 * 60;
const [AGAINST, FOR] = [0, 1];
const STATES = ["pending", "active", "canceled", "defeated", "succeeded", "queued", "expired", "executed"];

// Sends each request to the next node, and repeats it at another one if that node does not answer.
class Cluster extends JsonRpcApiProvider {
  constructor(urls) {
    // Without `cacheTimeout: -1`, ethers repeats answers for 250 ms, in which this chain creates several blocks.
    super(undefined, { cacheTimeout: -1, staticNetwork: true, batchMaxCount: 1 });
    this.urls = new Set(urls);
    this.turn = 0;
    this._start();
  }

  async _send(call) {
    while (this.urls.size > 0) {
      const url = [...this.urls][this.turn++ % this.urls.size];
      try {
        const request = new FetchRequest(url);
        request.body = call;
        const response = await request.send();
        response.assertOk();
        // A node can die after it has passed a transaction on. The chain then has it, and takes it only once.
        const isRepeated = response.bodyJson.error?.message === "already known";
        return [isRepeated ? { id: call.id, result: keccak256(call.params[0]) } : response.bodyJson];
      } catch (error) {
        if (this.urls.delete(url)) console.log(`Skipping ${url}: ${error.shortMessage ?? error.message}`);
      }
    }
    console.error("No node answers. Pass the URLs of the nodes, such as http://127.0.0.1:8545.");
    process.exit(1);
  }
}

const chain = new Cluster(process.argv.slice(2));
const mined = async (transaction) => (await transaction).wait();

// The development accounts sign here and not on a node, so that a repeated transaction is the same one.
const accounts = HDNodeWallet.fromPhrase("test test test test test test test test test test test junk", "", "m/44'/60'/0'/0");
const account = (name, index) => Object.assign(accounts.deriveChild(index).connect(chain), { name });

function compile(file) {
  const input = {
    language: "Solidity",
    sources: { [file]: { content: readFileSync(new URL(file, import.meta.url), "utf8") } },
    // The optimizer keeps the governor below the limit of 24,576 bytes of code.
    settings: { optimizer: { enabled: true }, outputSelection: { [file]: { "*": ["abi", "evm.bytecode.object"] } } },
  };
  const readImport = (path) => ({ contents: readFileSync(require.resolve(path), "utf8") });
  const output = JSON.parse(solc.compile(JSON.stringify(input), { import: readImport }));
  const errors = (output.errors ?? []).filter((error) => error.severity === "error");
  if (errors.length > 0) throw new Error(errors.map((error) => error.formattedMessage).join("\n"));
  return output.contracts[file];
}

async function deploy(compiled, ...parameters) {
  const contract = await ContractFactory.fromSolidity(compiled, founder).deploy(...parameters);
  return contract.waitForDeployment();
}

// Moves the chain's clock past a timestamp.
async function advancePast(timestamp) {
  await chain.send("evm_setNextBlockTimestamp", [Number(timestamp) + 1]);
  await chain.send("evm_mine", []);
}

const balance = async (holder) => `${formatEther(await chain.getBalance(holder))} ether`;
const state = async (proposal) => STATES[await governor.state(proposal.id)];

async function propose(proposer, recipient, ether) {
  const description = `pay ${ether} ether to ${recipient.name}`;
  const actions = [[recipient.address], [parseEther(ether)], ["0x"]];
  const receipt = await mined(governor.connect(proposer).propose(...actions, description));
  const created = receipt.logs.find((log) => log.eventName === "ProposalCreated").args;
  console.log(`\nProposal of ${proposer.name}: ${created.description}.`);
  return { id: created.proposalId, parameters: [...actions, id(description)] };
}

async function vote(proposal, ballots) {
  await advancePast(await governor.proposalSnapshot(proposal.id));
  for (const [member, support] of ballots) await mined(governor.connect(member).castVote(proposal.id, support));
  await advancePast(await governor.proposalDeadline(proposal.id));
  const { forVotes, againstVotes } = await governor.proposalVotes(proposal.id);
  console.log(`Voting ends with ${forVotes} votes for and ${againstVotes} against: ${await state(proposal)}.`);
}

// Calls the governor's `queue` or `execute`, and returns the proposal's new state or the contract's error.
async function attempt(action, member, proposal) {
  try {
    await mined(governor.connect(member)[action](...proposal.parameters));
    return await state(proposal);
  } catch (error) {
    if (error.code !== "CALL_EXCEPTION" || !error.data) throw error;
    const reason = governor.interface.parseError(error.data) ?? treasury.interface.parseError(error.data);
    return `refused (${reason?.name ?? error.data})`;
  }
}

// Deploy the contracts. The treasury is a timelock: it holds the ether, and pays two days after the governor's order.
const founder = account("the founder", 0);
const members = [1, 2, 3, 4].map((number) => account(`member ${number}`, number));
const [member1, member2, member3, member4] = members;
const supplier = account("the supplier", 5);

const { Shares, Organisation } = compile("Organisation.sol");
const Timelock = require("@openzeppelin/contracts/build/contracts/TimelockController.json");
const shares = await deploy(Shares, members, [40, 30, 20, 10]);
const anyone = ZeroAddress;
const treasury = await deploy(Timelock, 2 * DAY, [], [anyone], founder);
const governor = await deploy(Organisation, shares, treasury);

// Only the governor may order payments, and the founder gives up control.
await mined(treasury.grantRole(await treasury.PROPOSER_ROLE(), governor));
await mined(treasury.renounceRole(await treasury.DEFAULT_ADMIN_ROLE(), founder));
await mined(founder.sendTransaction({ to: treasury, value: parseEther("10") }));
console.log(`The governor is ${governor.target}.`);
console.log(`The treasury is ${treasury.target} and holds ${await balance(treasury)}.`);

// The token stores one checkpoint of votes per second, and a new checkpoint costs more gas than an updated one. As in
// anvil, blocks can share a second, so an estimate is too low if the next second begins before the transaction is mined.
const fixedGas = { gasLimit: 200_000 };

// Three members delegate to themselves, and member 4 delegates to member 3.
for (const member of [member1, member2, member3]) await mined(shares.connect(member).delegate(member, fixedGas));
await mined(shares.connect(member4).delegate(member3, fixedGas));
for (const member of members) {
  const [held, votes] = [await shares.balanceOf(member), await shares.getVotes(member)];
  console.log(`After delegation, ${member.name} has ${held} shares and ${votes} votes.`);
}

const payment = await propose(member1, supplier, "3");
await vote(payment, [[member1, FOR], [member2, AGAINST], [member3, FOR]]);
console.log(`Queueing: ${await attempt("queue", member2, payment)}.`);
console.log(`Execution before the treasury's delay: ${await attempt("execute", member3, payment)}.`);
await advancePast(await governor.proposalEta(payment.id));
console.log(`Execution after the treasury's delay: ${await attempt("execute", member3, payment)}.`);
console.log(`The treasury holds ${await balance(treasury)}, and the supplier ${await balance(supplier)}.`);

const bonus = await propose(member1, member1, "7");
await vote(bonus, [[member1, FOR], [member2, AGAINST], [member3, AGAINST]]);
console.log(`Queueing: ${await attempt("queue", member1, bonus)}.`);
console.log(`Execution: ${await attempt("execute", member1, bonus)}.`);
console.log(`The treasury holds ${await balance(treasury)}.`);
