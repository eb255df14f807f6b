// Queues: their backlogs, rates and consumers, the bindings that lead to them, and their first messages.
import {clients} from "./clients";
import {asked, confirmed, h, panel, rows, say, table} from "console/src/dom";
import {ask, Poll} from "console/src/live";
import {bytes, short} from "console/src/model";

const everyMs = 2000, mostShown = 200, messagesShown = 10, payloadBytesShown = 500;

interface Queue {
  name: string;
  vhost: string;
  messages_ready: number;
  messages_unacknowledged: number;
  messages_delayed: number;
  message_bytes_ready: number;
  arguments: object;
  consumers: number;
  state: string;
  message_stats: {publish: number; deliver_get: number};
}
interface Binding {
  vhost: string;
  source: string;
  destination: string;
  destination_type: string;
  routing_key: string;
  arguments: object;
}
interface Listed {
  queues?: Queue[];
  bindings: Binding[];
  queue_count: number;
  binding_count: number;
  error?: string;
}
interface Message {
  routing_key: string;
  payload: string;
  payload_encoding: string;
  payload_bytes: number;
  properties: object;
}

function label(name: string, vhost: string): string {
  return vhost === "/" ? name : `${name} in ${vhost}`;
}

function jsonUnlessEmpty(value: object): string {
  return Object.keys(value).length > 0 ? JSON.stringify(value) : "";
}

export class QueuesPage {
  readonly clients = clients;
  readonly element: HTMLElement;
  private readonly note = h("p", {class: "note bad", role: "status"});
  private readonly queues = h("tbody");
  private readonly bindings = h("tbody");
  private readonly more = h("p", {class: "hint"});
  private readonly messages = h("section", {class: "panel", "aria-label": "Messages", hidden: true});
  private readonly poll = new Poll(everyMs, () => this.ask());
  /** The totals at the poll before, for the rates. */
  private before = {ms: 0, totals: new Map<string, Queue["message_stats"]>()};

  constructor(private readonly complain: (text: string | undefined) => void) {
    this.element = h("div", {class: "service"},
      panel("Queues", this.note,
        table("queues stacked", ["queue", "ready", "size", "unacknowledged", "consumers", "in/s", "out/s", "actions"], this.queues),
        this.more),
      this.messages,
      panel("Bindings",
        table("bindings stacked", ["exchange", "key", "arguments", "leads to"], this.bindings)));
  }

  show(shown: boolean): void {
    this.poll.show(shown);
  }

  private async ask(): Promise<void> {
    const listed: Listed = await ask("/queues/list", {most: mostShown});
    say(this.note, listed.error ?? "");
    if (!listed.queues) return;
    const now = performance.now(), {ms, totals} = this.before;
    const items = listed.queues.map((queue) => ({name: label(queue.name, queue.vhost), queue}));
    rows(this.queues, items, "None yet: clients declare them, or asterism queue declare NAME.", ({name, queue}) => {
      const rate = (key: keyof Queue["message_stats"]) =>
        short(Math.max(0, queue.message_stats[key] - (totals.get(name)?.[key] ?? Infinity)) * 1000 / (now - ms));
      // The workers of SQS poll, and are no consumers.
      const waitsInVain = queue.messages_ready > 0 && queue.consumers === 0 && !("x-sqs-CreatedTimestamp" in queue.arguments);
      if (queue.state === "down") return [name, h("span", {class: "wrong"}, "its node is down"), "", "", "", "", "", ""];
      const delayed = queue.messages_delayed > 0 ? ` (${queue.messages_delayed.toLocaleString("en")} delayed)` : "";
      return [name, queue.messages_ready.toLocaleString("en") + delayed, bytes(queue.message_bytes_ready),
              queue.messages_unacknowledged.toLocaleString("en"),
              h("span", {class: waitsInVain && "wrong"}, waitsInVain ? "none" : String(queue.consumers)),
              rate("publish"), rate("deliver_get"), this.buttons(queue)];
    });
    this.before = {ms: now, totals: new Map(items.map(({name, queue}) => [name, queue.message_stats]))};
    const isCut = Math.max(listed.queue_count, listed.binding_count) > mostShown;
    say(this.more, isCut ? `Of ${listed.queue_count} queues and ${listed.binding_count} bindings, at most ${mostShown} each ` +
      "are shown: the longest queues. asterism queue list prints all." : "");
    rows(this.bindings, listed.bindings.map((binding) => ({name: JSON.stringify(binding), binding})),
      "None. The default exchange leads to each queue by its name.", ({binding}) => [
        label(binding.source, binding.vhost), binding.routing_key, jsonUnlessEmpty(binding.arguments),
        `${binding.destination_type} ${binding.destination}`]);
  }

  private buttons({name, vhost}: Queue): HTMLElement {
    const shown = label(name, vhost);
    const button = (text: string, onclick: () => Promise<void>) => h("button", {"aria-label": `${text} ${shown}`, onclick}, text);
    return h("span", {}, button("Look", async () => {
      if (!await confirmed(`Look into ${shown}?`, "Its first messages stay, and are marked as redelivered.", "Look")) return;
      const {messages} = await this.call("get", {name, vhost, count: messagesShown, truncate: payloadBytesShown});
      if (messages) this.showMessages(shown, messages);
    }), " ", button("Publish", async () => {
      const payload = await asked(`Publish to ${shown}`, "Message", "", "Publish");
      if (payload) await this.call("publish", {vhost, routing_key: name, payload});
    }), " ", button("Purge", async () => {
      if (await confirmed(`Purge ${shown}?`, "Its ready and delayed messages are deleted, and those in flight in SQS.", "Purge")) await this.call("purge", {name, vhost});
    }));
  }

  private showMessages(queue: string, messages: Message[]): void {
    const body = h("tbody");
    this.messages.replaceChildren(h("h2", {}, `The first messages of ${queue}`),
      table("messages stacked", ["body", "size", "routing key", "properties"], body));
    rows(body, messages.map((message, i) => ({name: String(i), message})), "No message is ready.", ({message}) => [
      message.payload_encoding === "base64" ? `base64: ${message.payload}` : message.payload, bytes(message.payload_bytes),
      message.routing_key, jsonUnlessEmpty(message.properties)]);
    this.messages.hidden = false;
  }

  private async call(action: string, body: object): Promise<{messages?: Message[]}> {
    const answer = await ask(`/queues/${action}`, body);
    this.complain(answer.error);
    this.poll.now();
    return answer;
  }
}
