// The connection to /live, made again when it breaks; and requests to the node.
import type {Message} from "./model";

export class Live {
  private socket?: WebSocket;
  private keyspace?: string;
  private wait = 250;

  constructor(private readonly on: (message: Message) => void, private readonly onState: (open: boolean) => void) {
    this.open();
  }

  choose(keyspace: string): void {
    this.keyspace = keyspace;
    if (this.socket?.readyState === WebSocket.OPEN) this.socket.send(JSON.stringify({keyspace}));
  }

  private open(): void {
    const socket = (this.socket = new WebSocket(`${location.protocol === "https:" ? "wss" : "ws"}://${location.host}/live`));
    let patience = 0;
    // A node that is frozen keeps its connections and says nothing.
    const heard = () => {
      clearTimeout(patience);
      patience = window.setTimeout(() => this.onState(false), 2000);
    };
    socket.onopen = () => {
      this.wait = 250;
      if (this.keyspace !== undefined) this.choose(this.keyspace);
      heard();
    };
    socket.onmessage = (event) => {
      heard();
      this.onState(true);
      this.on(JSON.parse(event.data as string) as Message);
    };
    socket.onclose = () => {
      clearTimeout(patience);
      this.onState(false);
      setTimeout(() => this.open(), this.wait);
      this.wait = Math.min(this.wait * 2, 4000);
    };
  }
}

export interface Answer {
  kind: "rows" | "done" | "keyspace" | "schema" | "error";
  ms: number;
  columns?: {name: string; type: string}[];
  rows?: (string | null)[][];
  next?: string;
  warnings?: string[];
  keyspace?: string;
  change?: string;
  name?: string;
  code?: string;
  message?: string;
  line?: number;
  column?: number;
}

export interface Request {
  statement: string;
  keyspace?: string;
  consistency?: string;
  page_size?: number;
  page?: string;
}

export async function post(path: string, body: unknown): Promise<any> {
  const response = await fetch(path, {
    method: "POST",
    headers: {"Content-Type": "application/json"},
    body: JSON.stringify(body),
  });
  const text = await response.text();
  try {
    return JSON.parse(text);
  } catch {
    // A route that exists answers with JSON, also where what was asked for is missing.
    if (response.status === 404) return {error: "This service is turned off."};
    return {error: text.trim() || `${response.status} ${response.statusText}`};
  }
}

/** As post(), and a node that does not answer is an error like any other. */
export function ask<Result = any>(path: string, body: unknown): Promise<Result & {error?: string}> {
  return post(path, body).catch(() => ({error: "The node does not answer."}));
}

/** This node's response to a GET, or nothing where it does not answer. */
export async function get(path: string): Promise<unknown> {
  try {
    const response = await fetch(path);
    return response.ok ? await response.json() : undefined;
  } catch {
    return undefined;
  }
}

/** The results of calls of JSON-RPC. Errors: that of the first that failed. */
export async function call(path: string, ...calls: [string, ...unknown[]][]): Promise<any[]> {
  const answers = await ask(path, calls.map(([method, ...params], id) => ({jsonrpc: "2.0", id, method, params})));
  const failed = Array.isArray(answers) ? answers.find((answer) => answer.error) : answers;
  if (failed) throw new Error(failed.error.message ?? failed.error);
  return answers.map((answer: {result: unknown}) => answer.result);
}

const loading = new Set<Poll>();

/** Polls the node while the page is visible. Until the first answer the body has the class `loading`. */
export class Poll {
  private shown = false;
  private answered = false;
  private timer = 0;
  private turn = 0;

  constructor(private readonly everyMs: number, private readonly ask: () => Promise<void>) {}

  show(shown: boolean): void {
    if (this.shown === shown) return;
    this.shown = shown;
    this.showLoading();
    this.now();
  }

  /** Does not wait for the next turn. */
  now(): void {
    clearTimeout(this.timer);
    if (this.shown) void this.run(++this.turn);
  }

  private showLoading(): void {
    if (this.shown && !this.answered) loading.add(this);
    else loading.delete(this);
    document.body.classList.toggle("loading", loading.size > 0);
  }

  private async run(turn: number): Promise<void> {
    if (!document.hidden) {
      await this.ask();
      this.answered = true;
      this.showLoading();
    }
    if (turn === this.turn) this.timer = window.setTimeout(() => this.now(), this.everyMs);
  }
}

export async function run(request: Request): Promise<Answer> {
  try {
    const answer = await post("/cql", request);
    if (answer.kind) return answer as Answer;
    return {kind: "error", ms: 0, name: "Refused", message: answer.error};
  } catch {
    return {kind: "error", ms: 0, name: "NoAnswer", message: "The node does not answer."};
  }
}

/** The error, or nothing. A node that killed itself cannot answer, and the page shows that. */
export async function act(node: string, action: string): Promise<string | undefined> {
  try {
    return (await post(`/local/nodes/${encodeURIComponent(node)}/${action}`, {})).error;
  } catch {
    return undefined;
  }
}
