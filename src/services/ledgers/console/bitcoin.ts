// Bitcoin's chain as this node has it: blocks, pool and peers.
import {facts, form, h, panel, replace, rows, say, table, time} from "console/src/dom";
import {brief} from "./chain_details";
import {call, Poll} from "console/src/live";
import {bytes, count} from "console/src/model";

const everyMs = 2000, blocksShown = 12;

interface Block {
  height: number;
  hash: string;
  time: number;
  nTx: number;
  size: number;
}
interface Peer {
  addr: string;
  subver: string;
  inbound: boolean;
  /** When it connected. */
  startingheight: number;
}

export class BitcoinPanel {
  readonly element: HTMLElement;
  private readonly state = h("div");
  private readonly blocks = h("tbody");
  private readonly peers = h("tbody");
  private readonly address = h("input", {id: "miner", class: "wide", required: true, maxlength: 100, placeholder: "bcrt1…",
                                         autocomplete: "off", spellcheck: "false"});
  private readonly note = h("p", {class: "note bad", role: "status"});
  private readonly poll = new Poll(everyMs, () => this.ask());
  private head = "";

  constructor(private readonly complain: (text: string | undefined) => void) {
    const fields = form(() => this.change(["generatetoaddress", 1, this.address.value.trim()]),
      h("label", {for: "miner"}, "Its coins go to"), this.address,
      h("button", {type: "button", onclick: () => void this.newAddress()}, "New address"),
      h("button", {class: "primary"}, "Mine a block"));
    this.element = h("div", {class: "service bitcoin"},
      h("section", {class: "panel", "aria-label": "Chain"}, h("h2", {}, "This node's chain in regtest"), this.note, this.state),
      panel("Latest blocks", fields,
        table("blocks stacked", ["block", "hash", "transactions", "size", "time"], this.blocks)),
      panel("Peers",
        table("peers", ["address", "program", "blocks at first", "connected by"], this.peers)));
  }

  show(shown: boolean): void {
    this.poll.show(shown);
  }

  private async ask(): Promise<void> {
    try {
      const [chain, pool, peers] = await call("/ledgers/bitcoin", ["getblockchaininfo"], ["getmempoolinfo"], ["getpeerinfo"]);
      const state = facts(["height", String(chain.blocks)], ["pool", pool.size > 0 ? `${count(pool.size, "transaction")}, ${bytes(pool.bytes)}` : "empty"]);
      replace(this.state, state);
      rows(this.peers, (peers as Peer[]).map((peer) => ({...peer, name: peer.addr})), "No peer is connected.", (peer) => [
        peer.addr, peer.subver, String(peer.startingheight), peer.inbound ? "the peer" : "this node"]);
      if (chain.bestblockhash !== this.head) await this.update(chain.blocks);
      this.head = chain.bestblockhash;
      say(this.note, "");
    } catch (error) {
      say(this.note, (error as Error).message);
    }
  }

  private async update(height: number): Promise<void> {
    const heights = Array.from({length: Math.min(blocksShown, height + 1)}, (_, i) => height - i);
    const hashes = await call("/ledgers/bitcoin", ...heights.map((at): [string, number] => ["getblockhash", at]));
    const blocks = await call("/ledgers/bitcoin", ...hashes.map((hash): [string, string, number] => ["getblock", hash, 1]));
    rows(this.blocks, (blocks as Block[]).map((block) => ({...block, name: String(block.height)})), "", (block) => [
      block.name, brief(block.hash), String(block.nTx), count(block.size, "byte"), time(block.time * 1000)]);
  }

  /** Of the node's wallet, which is made where there is none. */
  private async newAddress(): Promise<void> {
    const [wallets] = await call("/ledgers/bitcoin", ["listwallets"]).catch(() => [[""]]);
    if (wallets.length === 0 && !await this.change(["createwallet", "console"])) return;
    const address = await this.change(["getnewaddress"]);
    if (address) this.address.value = address as string;
  }

  private async change(what: [string, ...unknown[]]): Promise<unknown> {
    try {
      const [result] = await call("/ledgers/bitcoin/change", what);
      this.poll.now();
      return result;
    } catch (error) {
      this.complain((error as Error).message);
      return undefined;
    }
  }
}
