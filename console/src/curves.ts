// The last hour of each machine and service: what the nodes remember when the page opens, and then what they push.
import {put, svg} from "./dom";
import {machineName, type Machine, type MachineView} from "./machines";

const spanMinMs = 60_000, spanMaxMs = 3_600_000, pointEveryMs = 1000;
const width = 120, height = 30;

/** A node's part of GET /history (src/node/traffic_window.h). */
interface Steps {
  step_s: number;
  age_s: number;
  requests: number[];
  slow_us: number[];
}
export type Histories = Record<string, {traffic: Steps; services: Record<string, Steps>}>;

/** Values by the browser's time in milliseconds. */
type Curve = Map<number, number>;

export class Curves {
  private readonly curves = new Map<string, Curve>();
  private begin = Date.now();
  private latest = 0;

  /** The time that all curves show. */
  get spanMs(): number {
    return Math.min(Math.max(Date.now() - this.begin, spanMinMs), spanMaxMs);
  }

  of(what: "requests" | "latency" | "service", name: string): Curve {
    const key = `${what} ${name}`;
    if (!this.curves.has(key)) this.curves.set(key, new Map());
    return this.curves.get(key)!;
  }

  remember(histories: Histories, machines: Machine[]): void {
    // The nodes' steps end up to a step apart. They are drawn at the same times, so that they add up.
    const endMs = Date.now() - 1000 * (Object.values(histories)[0]?.traffic.age_s ?? 0);
    const sum = (a: number, b: number): number => a + b;
    const addSteps = (curve: Curve, steps: Steps, values: number[], divisor: number, combine = sum) => values.forEach((value, i) => {
      const middleMs = endMs - (values.length - i - 0.5) * steps.step_s * 1000;
      curve.set(middleMs, combine(curve.get(middleMs) ?? 0, value / divisor));
      this.begin = Math.min(this.begin, middleMs);
    });
    for (const [node, {traffic, services}] of Object.entries(histories)) {
      const machine = machineName(machines, node);
      addSteps(this.of("requests", machine), traffic, traffic.requests, traffic.step_s);
      addSteps(this.of("latency", machine), traffic, traffic.slow_us, 1000, Math.max);
      for (const [service, steps] of Object.entries(services))
        addSteps(this.of("service", service), steps, steps.requests, steps.step_s);
    }
  }

  add(view: MachineView): void {
    const now = Date.now();
    if (now - this.latest < pointEveryMs) return;
    this.latest = now;
    for (const machine of view.machines) {
      const traffic = machine.load?.traffic;
      this.of("requests", machine.name).set(now, traffic?.requests_s ?? 0);
      this.of("latency", machine.name).set(now, traffic?.slow_ms ?? 0);
      for (const [service, {requests_s}] of Object.entries(machine.load?.services ?? {})) {
        const curve = this.of("service", service);
        curve.set(now, (curve.get(now) ?? 0) + requests_s);
      }
    }
    for (const curve of this.curves.values())
      for (const at of curve.keys()) if (now - at > spanMaxMs) curve.delete(at);
  }
}

/** The mean of the values in each column of the picture that has any, from the left. */
function columnMeans(curve: Curve, spanMs: number): [x: number, mean: number][] {
  const begin = Date.now() - spanMs, columns = new Map<number, {sum: number; count: number}>();
  for (const [at, value] of curve) {
    const x = Math.max(0, Math.round(((at - begin) / spanMs) * width));
    const {sum, count} = columns.get(x) ?? {sum: 0, count: 0};
    columns.set(x, {sum: sum + value, count: count + 1});
  }
  return [...columns].sort(([a], [b]) => a - b).map(([x, {sum, count}]) => [x, sum / count]);
}

export class Sparkline {
  readonly element = svg("svg", {class: "sparkline", viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: "none",
                                 "aria-hidden": "true"});
  private readonly area = svg("path", {class: "area"});
  private readonly line = svg("path", {class: "line"});
  constructor() {
    this.element.append(this.area, this.line);
  }
  draw(curve: Curve, spanMs: number): void {
    const points = columnMeans(curve, spanMs);
    if (points.length === 0) return;
    const most = Math.max(...points.map(([, mean]) => mean), 1e-9);
    this.plot(points.map(([x, mean]) => [x / width, mean / most]));
  }
  /** At least one point. Both coordinates go from 0 to 1, from the lower left corner. */
  plot(points: [x: number, y: number][]): void {
    const left = (x: number) => Number((x * width).toFixed(1));
    const line = "M" + points.map(([x, y]) => `${left(x)} ${(height - 1.5 - y * (height - 4)).toFixed(1)}`).join("L");
    put(this.line, "d", line);
    put(this.area, "d", `${line}V${height}H${left(points[0]![0])}Z`);
  }
}
