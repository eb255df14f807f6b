// The chains: Ethereum's as an explorer, and Bitcoin's.
import {clients} from "./clients";
import {BitcoinPanel} from "./bitcoin";
import {brief, describe, link} from "./chain_details";
import {form, h, options, panel, put, rows, say, table, time} from "console/src/dom";
import {ask, change, ether, number, wei, type Block} from "./ethereum";
import {Poll} from "console/src/live";

const everyMs = 1000, blocksShown = 12, transactionsShown = 3;

export class ChainsPage {
  readonly clients = clients;
  readonly element: HTMLElement;
  private readonly bitcoin: BitcoinPanel;
  private readonly kinds = h("nav", {class: "kinds", "aria-label": "Chains"}, h("a", {href: "#chains"}, "Ethereum"),
                             h("a", {href: "#chains/bitcoin"}, "Bitcoin"));
  private readonly ethereum: HTMLElement;
  private readonly search = h("input", {id: "search", class: "wide", type: "search", required: true, maxlength: 66,
                                        placeholder: "0x… or 12", autocomplete: "off", spellcheck: "false"});
  private readonly note = h("p", {class: "note bad", role: "status"});
  private readonly detail = h("div", {hidden: true});
  private readonly blocks = h("tbody");
  private readonly accounts = h("tbody");
  private readonly from = h("select", {id: "from"});
  private readonly to = h("input", {id: "to", class: "wide", required: true, pattern: "0x[0-9a-fA-F]{40}", placeholder: "0x…",
                                    title: "0x and 40 hexadecimal digits", autocomplete: "off", spellcheck: "false"});
  private readonly amount = h("input", {id: "amount", required: true, pattern: "\\d{1,12}(\\.\\d{1,18})?", value: "1", size: 8,
                                        title: "a number of ether", inputmode: "decimal", autocomplete: "off"});
  private readonly poll = new Poll(everyMs, () => this.ask());
  private addresses: string[] = [];
  /** The search term, and whether its result is shown as of the latest block. */
  private place = "";
  private isNew = false;
  private isCurrent = false;
  private head = "";

  constructor(private readonly complain: (text: string | undefined) => void) {
    this.bitcoin = new BitcoinPanel(complain);
    this.ethereum = h("div", {class: "service"},
      h("section", {class: "panel", "aria-label": "Search"},
        form(() => (location.hash = `#chains/${this.search.value.trim()}`),
          h("label", {for: "search"}, "Block, transaction or account"), this.search, h("button", {}, "Find")), this.note),
      this.detail,
      panel("Latest blocks",
        form(() => void this.change(["evm_mine"]), h("button", {class: "primary"}, "Mine a block")),
        table("blocks stacked", ["block", "transactions", "gas", "time"], this.blocks)),
      h("section", {class: "panel", "aria-label": "Accounts"}, h("h2", {}, "Funded accounts"),
        form(() => void this.send(), h("label", {for: "from"}, "From"), this.from, h("label", {for: "to"}, "to"), this.to,
          h("label", {for: "amount"}, "ether"), this.amount, h("button", {class: "primary"}, "Send ether")),
        table("accounts", ["account", "balance"], this.accounts)));
    this.element = h("div", {class: "service chains"}, this.kinds, this.ethereum, this.bitcoin.element);
  }

  /** `place`: "bitcoin", or the search term. */
  show(shown: boolean, place: string): void {
    const isBitcoin = place === "bitcoin";
    this.ethereum.hidden = isBitcoin;
    this.bitcoin.element.hidden = !isBitcoin;
    [...this.kinds.children].forEach((kind, i) => put(kind, "aria-current", isBitcoin === (i === 1) ? "page" : "false"));
    this.bitcoin.show(shown && isBitcoin);
    if (shown && !isBitcoin && place !== this.place) {
      this.place = place;
      this.isNew = true;
      this.isCurrent = false;
      this.poll.now();
    }
    this.poll.show(shown && !isBitcoin);
  }

  private async ask(): Promise<void> {
    const place = this.place;
    try {
      const [latest] = await ask(["eth_getBlockByNumber", "latest", false]) as [Block];
      if (latest.hash !== this.head) {
        await this.update(latest);
        this.head = latest.hash;
        this.isCurrent = false;
      }
      if (!this.isCurrent) await this.look(place);
      if (place === this.place) say(this.note, "");
    } catch (error) {
      if (place !== this.place) return;
      say(this.note, (error as Error).message);
      this.detail.hidden = true;
    }
  }

  private async update(latest: Block): Promise<void> {
    if (this.addresses.length === 0) [this.addresses] = await ask(["eth_accounts"]) as [string[]];
    const head = number(latest.number), first = Math.max(0, head - blocksShown + 1);
    const numbers = Array.from({length: head - first + 1}, (_, i) => `0x${(head - i).toString(16)}`);
    const answers = await ask(...numbers.map((at): [string, ...unknown[]] => ["eth_getBlockByNumber", at, false]),
                              ...this.addresses.map((address): [string, ...unknown[]] => ["eth_getBalance", address, "latest"]));
    const blocks = (answers.slice(0, numbers.length) as (Block | null)[]).filter((block): block is Block => block !== null);
    rows(this.blocks, blocks.map((block) => ({...block, name: String(number(block.number))})), "", (block) => [
      link(block.name), h("span", {}, ...block.transactions.slice(0, transactionsShown).flatMap((hash, i) => [
        i > 0 && ", ", link(hash, brief(hash))]), block.transactions.length > transactionsShown &&
        ` and ${block.transactions.length - transactionsShown} more`),
      number(block.gasUsed).toLocaleString("en"), time(number(block.timestamp) * 1000)]);
    options(this.from, this.addresses);
    rows(this.accounts, this.addresses.map((name, i) => ({name, balance: answers[numbers.length + i] as string})), "",
      (account) => [link(account.name), ether(account.balance, 6)]);
  }

  private async look(place: string): Promise<void> {
    const found = place ? await describe(place) : undefined;
    if (place !== this.place) return;
    this.isCurrent = true;
    this.detail.hidden = !found;
    if (found && !this.detail.firstElementChild?.isEqualNode(found)) this.detail.replaceChildren(found);
    // Moves the focus, so that screen readers announce the result.
    if (found && this.isNew) this.detail.querySelector("h2")!.focus();
    this.isNew = false;
  }

  private async change(what: [string, ...unknown[]]): Promise<unknown> {
    try {
      const [result] = await change(what);
      this.poll.now();
      return result;
    } catch (error) {
      this.complain((error as Error).message);
      return undefined;
    }
  }

  private async send(): Promise<void> {
    const hash = await this.change(["eth_sendTransaction", {from: this.from.value, to: this.to.value, value: wei(this.amount.value)}]);
    if (hash) location.hash = `#chains/${hash}`;
  }
}
