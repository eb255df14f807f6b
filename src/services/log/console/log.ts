// Topics and consumer groups of the log: sizes, rates and lag.
import {clients} from "./clients";
import {confirmed, form, h, panel, rows, say, table} from "console/src/dom";
import {ask, get, Poll} from "console/src/live";
import {bytes, count, short} from "console/src/model";
import {Group, groupName, TopicView, whole} from "./log_topic";

const everyMs = 2000;

interface Topic {
  name: string;
  partitions: number;
  replicas: number;
  records: number;
  taken: number;
  bytes: number;
  leaderless: number;
}
interface Report {
  topics: Topic[];
  topics_in_all: number;
  groups: Group[];
}

export class LogPage {
  readonly clients = clients;
  readonly element: HTMLElement;
  private readonly overview: HTMLElement;
  private readonly topic = new TopicView();
  private readonly topics = h("tbody");
  private readonly groups = h("tbody");
  private readonly more = h("p", {class: "hint"});
  private readonly name = h("input", {id: "topic-name", required: true, maxlength: 249, pattern: "[A-Za-z0-9._\\-]+",
                                      autocomplete: "off", spellcheck: "false"});
  private readonly partitions = h("input", {id: "topic-partitions", type: "number", min: 1, max: 10000, value: 3});
  /** How many records each topic had taken, and when that was told. */
  private before = new Map<string, number>();
  private heard = 0;
  private readonly poll = new Poll(everyMs, () => this.ask());

  constructor(private readonly complain: (text: string | undefined) => void) {
    const fields = form(() => this.create(), h("label", {for: "topic-name"}, "New topic"), this.name,
      h("label", {for: "topic-partitions"}, "Partitions"), this.partitions, h("button", {class: "primary"}, "Create"));
    this.overview = h("div", {class: "service"},
      panel("Topics", fields,
        table("topics", ["topic", "partitions", "replicas", "records", "size", "records/s", ""], this.topics), this.more),
      panel("Consumer groups",
        table("groups", ["group", "state", "members", "reads", "lag"], this.groups)));
    this.element = h("div", {class: "log"}, this.overview, this.topic.element);
  }

  /** `place`: the name of the topic that is open, if any. */
  show(shown: boolean, place: string): void {
    this.overview.hidden = place !== "";
    this.poll.show(shown && place === "");
    this.topic.show(shown ? place : "");
  }

  private async ask(): Promise<void> {
    const report = await get("/log") as Report | undefined;
    if (report) this.update(report);
    else say(this.more, "The log does not answer, or is turned off.");
  }

  private update(report: Report): void {
    const now = performance.now(), seconds = (now - this.heard) / 1000;
    const rate = (topic: Topic) => {
      const before = this.before.get(topic.name);
      return before === undefined ? "–" : short(Math.max(0, topic.taken - before) / seconds);
    };
    rows(this.topics, report.topics, "There is no topic yet: one is made when a client first names it.", (topic) => [
      h("a", {href: `#log/${topic.name}`}, topic.name), String(topic.partitions), String(topic.replicas),
      whole(topic.records), bytes(topic.bytes),
      topic.leaderless > 0 ? h("span", {class: "wrong"}, `${count(topic.leaderless, "partition")} without leader`)
                           : rate(topic),
      h("button", {type: "button", "aria-label": `Delete ${topic.name}`, onclick: () => void this.remove(topic)}, "Delete"),
    ]);
    rows(this.groups, report.groups, "No consumer group has stored anything.", (group) => [
      groupName(group), group.state, String(group.members), group.topics.join(", "), whole(group.lag)]);
    say(this.more, report.topics_in_all > report.topics.length ? `and ${report.topics_in_all - report.topics.length} more` : "");
    this.before = new Map(report.topics.map((topic) => [topic.name, topic.taken]));
    this.heard = now;
  }

  private async create(): Promise<void> {
    const made = await this.change("/log/create", {name: this.name.value, partitions: Number(this.partitions.value)});
    if (made) this.name.value = "";
  }

  private async remove(topic: Topic): Promise<void> {
    const sure = await confirmed(`Delete ${topic.name}?`, `Its ${whole(topic.records)} records are gone for good.`, "Delete");
    if (sure) await this.change("/log/delete", {name: topic.name});
  }

  private async change(path: string, body: object): Promise<boolean> {
    const answer = await ask(path, body);
    this.complain(answer.error);
    return !answer.error;
  }
}
