// The box that runs SQL.
import {h, type Child} from "./dom";
import {resultTable, type SqlAnswer, type SqlReport} from "./sql";

const rowsMax = 200, statementSeconds = 20, cancelled = "57014";

interface PromptOptions {
  /** Of the text area. */
  id: string;
  /** Throws if the node refuses or does not answer. */
  send(sql: string, rows: number, seconds: number): Promise<SqlAnswer>;
  /** Called after each run. */
  ran(): void;
  /** Advice for a statement that took too long. */
  afterTimeout: string;
}

/** The line that the position is in, and a caret below it. */
function pointer(sql: string, position: number): HTMLElement {
  const characters = [...sql];
  const before = characters.slice(0, position - 1).join("").split("\n").pop()!;
  const after = characters.slice(position - 1).join("").split("\n")[0];
  return h("pre", {class: "where"}, `${before}${after}\n${before.replace(/[^\t]/gu, " ")}^`);
}

function errorParts(sql: string, {state, message, hint, position}: SqlReport, afterTimeout: string): Child[] {
  const advice = state === cancelled ? `A statement has ${statementSeconds} s here. ${afterTimeout}` : hint;
  return [h("p", {class: "note bad"}, `${message} (${state})`), position > 0 && pointer(sql, position),
          advice && h("p", {class: "hint"}, advice)];
}

function answerParts(sql: string, {results, notices, error}: SqlAnswer, afterTimeout: string): Child[] {
  return [...notices.map(({message}) => h("p", {class: "note"}, message)),
          ...results.map((result) => result.columns.length > 0 ? resultTable(result) : h("p", {class: "note good"}, result.tag)),
          ...(error ? errorParts(sql, error, afterTimeout) : [])];
}

export class SqlPrompt {
  private readonly text = h("textarea", {rows: 3, spellcheck: "false", autocapitalize: "off",
                                         onkeydown: (event: KeyboardEvent) => this.onKey(event)});
  private readonly button = h("button", {type: "button", class: "primary", "aria-label": "Run SQL",
                                         onclick: () => void this.run()}, "Run");
  private readonly answer = h("div", {class: "sql-answer", role: "status"});
  private readonly label = h("label", {}, "SQL");
  readonly element = h("section", {class: "panel prompt"}, h("h2", {}, this.label), this.text,
    h("div", {class: "controls"}, this.button, h("span", {class: "keys"}, "Ctrl+Enter. Each run is a session of its own.")),
    this.answer);

  constructor(private readonly options: PromptOptions) {
    this.text.id = this.label.htmlFor = options.id;
  }

  offer(sql: string): void {
    this.text.value = sql;
    this.text.focus();
  }

  private onKey(event: KeyboardEvent): void {
    if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    void this.run();
  }

  async run(): Promise<void> {
    const sql = this.text.value;
    if (this.button.disabled || sql.trim() === "") return;
    this.button.disabled = true;
    this.answer.replaceChildren(h("p", {class: "hint"}, "Running…"));
    const parts = await this.options.send(sql, rowsMax, statementSeconds).then(
      (answer) => answerParts(sql, answer, this.options.afterTimeout),
      (error: Error) => [h("p", {class: "note bad"}, error.message)]);
    this.answer.replaceChildren(h("div", {}, ...parts));
    this.button.disabled = false;
    this.options.ran();
  }
}
