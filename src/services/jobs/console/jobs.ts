// The jobs: their schedules and list, and of one job its phases, tasks, counters, error output and result.
import {clients} from "./clients";
import {barChart} from "console/src/bars";
import {confirmed, facts, h, replace, rows, say, table} from "console/src/dom";
import {ask, Poll, post} from "console/src/live";
import {duration} from "console/src/model";

const everyMs = 1000, barsMax = 200;

interface Summary {
  id: number;
  name: string;
  user: string;
  state: string;
  phase: string;
  output: string;
  maps: number;
  maps_done: number;
  reduces: number;
  reduces_done: number;
  milliseconds: number;
}
interface Schedule {
  id: number;
  state: string;
  every_ms: number;
  last_error: string;
  steps: {name: string; output: string; runs: number}[];
}
interface Task {
  task: string;
  state: string;
  node: string;
  milliseconds: number;
  progress?: number;
  status?: string;
  error?: string;
  log: string;
}
interface Status extends Summary {
  map_progress: number;
  reduce_progress: number;
  remaining_ms?: number;
  waits_for?: string;
  coordinator: string;
  error: string;
  tasks: Task[];
  counters: Record<string, Record<string, number>>;
}

function time(ms: number): string {
  return ms < 10000 ? `${(ms / 1000).toFixed(1)} s` : duration(ms / 1000);
}
function state(job: Summary): HTMLElement {
  return h("span", {class: job.state === "failed" ? "wrong" : job.state === "succeeded" && "fine"},
    job.state === "running" ? `running: ${job.phase}` : job.state);
}
function phase(name: string, progress: number, done: number, all: number): HTMLElement {
  return h("span", {}, h("progress", {max: 1, value: progress, "aria-label": name}), ` ${done} of ${all} tasks`);
}

/** Bars where each line is a key, a tab and a number; otherwise the text. */
function result(text: string): HTMLElement {
  const lines = text.split("\n").slice(0, -1).slice(0, barsMax);
  const bars = lines.map((line) => line.split("\t")).map((fields) =>
    ({key: fields[0]!, text: fields.length > 1 ? fields[fields.length - 1]! : ""}));
  if (bars.length === 0 || bars.some((bar) => bar.text.trim() === "" || !Number.isFinite(Number(bar.text))))
    return h("pre", {tabindex: 0, "aria-label": "How the output begins"}, lines.join("\n"));
  return barChart("key", "value", bars);
}

export class JobsPage {
  readonly clients = clients;
  readonly element: HTMLElement;
  private readonly note = h("p", {class: "note bad", role: "status"});
  private readonly jobs = h("tbody");
  private readonly title = h("h2");
  private readonly facts = h("div");
  private readonly stop = h("button", {type: "button", onclick: () => void this.kill()}, "Kill");
  private readonly output = h("div");
  private readonly tasks = h("tbody");
  private readonly logs = h("pre", {tabindex: 0, "aria-label": "Error output"});
  private readonly counters = h("div");
  private readonly list = table("job-list", ["job", "state", "maps", "reduces", "time", "user", "output"], this.jobs);
  private readonly schedules = h("tbody");
  private readonly scheduleList = table("schedules", ["schedule", "state", "every", "runs", "output", "last error", "action"],
    this.schedules);
  private readonly details = h("div", {}, h("p", {}, h("a", {href: "#jobs"}, "All jobs")), this.facts, this.stop,
    this.output, table("tasks", ["task", "state", "node", "time", "note"], this.tasks), this.logs, this.counters);
  private readonly poll = new Poll(everyMs, () => this.ask());
  private id = 0;

  constructor(private readonly complain: (text: string | undefined) => void) {
    this.element = h("div", {class: "service jobs"},
      h("section", {class: "panel", "aria-label": "Jobs"}, this.title, this.note, this.scheduleList, this.list, this.details));
  }

  show(shown: boolean, place: string): void {
    if (shown) {
      this.id = /^\d{1,15}$/.test(place) ? Number(place) : 0;
      say(this.title, this.id ? `Job ${this.id}` : "Jobs");
      this.scheduleList.hidden = this.list.hidden = this.details.hidden = true;
      this.output.replaceChildren();
      this.poll.now();
    }
    this.poll.show(shown);
  }

  private async ask(): Promise<void> {
    const id = this.id;
    const answer = await (id ? ask("/jobs/logs", {id}) : ask("/jobs/list", {}));
    if (id !== this.id) return;
    say(this.note, answer.error ?? "");
    this.list.hidden = !answer.jobs;
    this.details.hidden = !answer.id;
    if (answer.jobs) this.showList(answer.jobs);
    if (answer.jobs) await this.showSchedules();
    if (answer.id) await this.showJob(answer);
  }

  private async showSchedules(): Promise<void> {
    const answer = await post("/jobs/schedules", {}).catch(() => undefined);
    const all: Schedule[] = answer?.schedules ?? [];
    this.scheduleList.hidden = all.length === 0 || this.id !== 0;
    const items = all.map((each) => ({...each, name: `${each.id} ${each.steps.map((step) => step.name).join(", ")}`}));
    rows(this.schedules, items, "", (each) => {
      const last = each.steps[each.steps.length - 1]!;
      return [each.name, h("span", {class: each.state === "failing" && "wrong"}, each.state), time(each.every_ms),
        String(last.runs), last.output, each.last_error,
        h("button", {type: "button", onclick: () => void this.stopSchedule(each.id)}, "Stop")];
    });
  }

  private async stopSchedule(id: number): Promise<void> {
    if (!await confirmed(`Stop schedule ${id}?`, "It forgets its totals and what it has read. Its output stays.", "Stop")) return;
    const answer = await ask("/jobs/stop", {id});
    this.complain(answer.error || undefined);
    this.poll.now();
  }

  private showList(jobs: Summary[]): void {
    const items = jobs.map((job) => ({...job, name: `${job.id} ${job.name}`}));
    rows(this.jobs, items, "There are no jobs yet: asterism job run starts one.", (job) => [
      h("a", {href: `#jobs/${job.id}`}, job.name), state(job), `${job.maps_done} of ${job.maps}`,
      `${job.reduces_done} of ${job.reduces}`, time(job.milliseconds), job.user, job.output]);
  }

  private async showJob(job: Status): Promise<void> {
    const running = job.state === "running";
    replace(this.facts, facts(["name", job.name], ["state", state(job)], ["waits for", job.waits_for ?? false],
      ["map", phase("map", job.map_progress, job.maps_done, job.maps)],
      ["reduce", job.reduces > 0 && phase("reduce", job.reduce_progress, job.reduces_done, job.reduces)],
      ["time", time(job.milliseconds) + (job.remaining_ms === undefined ? "" : `, about ${time(job.remaining_ms)} left`)],
      ["coordinator", running && job.coordinator], ["output", job.output]));
    this.stop.hidden = !running;
    rows(this.tasks, job.tasks.map((task) => ({...task, name: `${task.task} ${task.state} ${task.node}`})),
      "No task has started.", (task) => [task.task, task.state, task.node, time(task.milliseconds),
        task.state === "running" ? `${Math.round(100 * task.progress!)} % ${task.status}` : task.error ?? ""]);
    say(this.logs, job.tasks.filter((task) => task.log).map((task) => `${task.task} on ${task.node}:\n${task.log}`).join("\n"));
    this.logs.hidden = !this.logs.textContent;
    replace(this.counters, facts(...Object.values(job.counters).flatMap((group) =>
      Object.entries(group).map(([name, value]): [string, string] => [name, value.toLocaleString()]))));
    if (job.state !== "succeeded" || !job.output.startsWith("/") || this.output.firstChild) return;
    const output = await post("/jobs/output", {id: job.id}).catch(() => undefined);
    if (output && job.id === this.id)
      this.output.replaceChildren(output.error ? h("p", {class: "hint"}, output.error) : result(output.text));
  }

  private async kill(): Promise<void> {
    const id = this.id;
    if (!await confirmed(`Kill job ${id}?`, "Its tasks are stopped, and it writes no output.", "Kill")) return;
    const answer = await ask("/jobs/kill", {id});
    this.complain(answer.error || undefined);
    this.poll.now();
  }
}
