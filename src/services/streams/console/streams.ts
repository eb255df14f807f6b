// Streams: problems, the graph of relations, the chosen relation, and a box for SQL.
import {clients} from "./clients";
import {decoded, h, replace, say} from "console/src/dom";
import {Poll} from "console/src/live";
import {count} from "console/src/model";
import {SqlPrompt} from "console/src/sql_prompt";
import {askRelations, runSql, type Relation} from "./streams_calls";
import {linkTo, StreamGraph} from "./streams_graph";
import {RelationPanel} from "./streams_relation";

const everyMs = 1000;
const firstView = `CREATE TABLE clicks (page text) WITH (topic = 'clicks');
CREATE MATERIALIZED VIEW visits AS SELECT page, count(*) FROM clicks GROUP BY page;
SELECT * FROM visits;`;

function problemOf({state, problem, errors}: Relation): string | undefined {
  if (state === "failed") return `has failed: ${problem}. REFRESH MATERIALIZED VIEW fills it again.`;
  if (state === "unknown") return "has no leader that answers.";
  if (problem) return `is waiting: ${problem}.`;
  return errors ? `leaves out rows because of ${count(errors, "error")}.` : undefined;
}

export class StreamsPage {
  readonly clients = clients;
  private readonly note = h("p", {class: "note bad", role: "status"});
  private readonly problems = h("div", {class: "banner problems", role: "status", hidden: true});
  private readonly graph = new StreamGraph();
  private readonly graphPanel = h("section", {class: "panel", hidden: true},
    h("h2", {}, "Sources, views and sinks"), this.graph.element);
  private readonly panel = new RelationPanel();
  private readonly poll = new Poll(everyMs, () => this.ask());
  private readonly prompt = new SqlPrompt({id: "sql", send: runSql, ran: () => this.poll.now(),
                                           afterTimeout: "A view goes on being filled."});
  private readonly empty = h("section", {class: "panel first-view", hidden: true}, h("h2", {}, "No views yet"),
    h("p", {}, "A materialized view keeps a query's result current. This one counts the JSON records of a topic by page:"),
    h("pre", {}, firstView),
    h("button", {type: "button", onclick: () => this.prompt.offer(firstView)}, "Copy to the SQL box"));
  readonly element = h("div", {class: "service streams"},
    this.note, this.problems, this.empty, this.graphPanel, this.panel.element, this.prompt.element);
  private isShown = false;
  /** The relation that the URL names. */
  private named = "";

  show(shown: boolean, place: string): void {
    this.isShown = shown;
    this.named = decoded(place);
    this.poll.show(false);
    this.poll.show(shown);
    if (!shown || this.graphPanel.hidden) this.panel.set(undefined);
  }

  private async ask(): Promise<void> {
    const relations = await askRelations().catch((error: Error) => say(this.note, error.message));
    if (!relations || !this.isShown) return;
    const chosen = relations.find(({name, kind}) => this.named ? name === this.named : kind === "materialized view");
    say(this.note, this.named && !chosen ? `There is no relation ${this.named}.` : "");
    this.empty.hidden = relations.length > 0;
    this.graphPanel.hidden = relations.length === 0;
    this.graph.set(relations, chosen?.name);
    this.panel.set(chosen);
    const troubled = relations.filter(problemOf);
    this.problems.hidden = troubled.length === 0;
    replace(this.problems, h("ul", {}, ...troubled.map((relation) =>
      h("li", {}, h("a", {href: linkTo(relation.name)}, relation.name), ` ${problemOf(relation)}`))));
  }
}
