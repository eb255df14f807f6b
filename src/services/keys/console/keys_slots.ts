// The 16,384 slots of Redis Cluster by group, coloured by load, and the primary and replicas of each group.
import {h, panel, rows, say, table} from "console/src/dom";
import {textOf, Word} from "./keys_calls";
import {short} from "console/src/model";

/** Below this rate a group looks calm even if it is the busiest. */
const busyPerSecond = 10;

export interface Group {
  group: number;
  exists: boolean;
  first_slot?: number;
  last_slot?: number;
  primary: string;
  replicas: {node: string; behind?: number}[];
  keys?: number;
  version?: number;
  error?: string;
  load?: number;
  is_hot?: boolean;
  hot_keys?: {name: Word; share: number}[];
}

function slotsOf(group: Group): string {
  return group.first_slot === undefined ? "standalone" : `${group.first_slot}–${group.last_slot}`;
}

function replicasOf(group: Group): string {
  return group.replicas.map(({node, behind}) => {
    if (behind === undefined) return group.error ? node : `${node} (no answer)`;
    return behind > 0 ? `${node} (${behind.toLocaleString("en")} behind)` : node;
  }).join(", ");
}

function remarksOf(group: Group): HTMLElement {
  const hotKeys = (group.hot_keys ?? []).map(({name, share}) => `${textOf(name)} ${Math.round(100 * share)} %`);
  const remarks = [group.error, group.is_hot && "hot", ...hotKeys].filter(Boolean);
  return h("span", {class: Boolean(group.error || group.is_hot) && "wrong"}, remarks.join(", "));
}

export class SlotMap {
  readonly element: HTMLElement;
  private readonly map = h("ol", {class: "slots", "aria-label": "Slots by group"});
  private readonly legend = h("p", {class: "hint"});
  private readonly groups = h("tbody");
  /** The versions at the poll before, for the rates of changes. */
  private before = {ms: 0, versions: new Map<number, number | undefined>()};

  constructor() {
    this.element = panel("Slots", this.map, this.legend,
      table("groups stacked", ["slots", "group", "keys", "per second", "primary", "replicas", "remarks"], this.groups));
  }

  set(groups: Group[]): void {
    const now = performance.now(), {ms, versions} = this.before;
    const changes = ({group, version}: Group): number =>
      Math.max(0, (version ?? 0) - (versions.get(group) ?? Infinity)) * 1000 / (now - ms);
    const hasLoad = groups.some((group) => group.load !== undefined);
    const items =
      groups.map((group) => ({name: String(group.group), group, rate: hasLoad ? group.load ?? 0 : changes(group)}));
    this.before = {ms: now, versions: new Map(groups.map(({group, version}) => [group, version]))};

    const sharded = items.filter(({group}) => group.first_slot !== undefined);
    const highest = Math.max(busyPerSecond, ...sharded.map(({rate}) => rate));
    this.map.replaceChildren(...sharded.map(({group, rate}) => this.tile(group, rate, rate / highest)));
    say(this.legend, `A stronger colour means more ${hasLoad ? "requests" : "changes"} a second.`);
    rows(this.groups, items.filter(({group}) => group.exists), "No group is in use yet.", ({name, group, rate}) => [
      slotsOf(group), name, group.keys?.toLocaleString("en") ?? "?", short(rate), group.primary, replicasOf(group),
      remarksOf(group)]);
  }

  /** `heat` is 0 to 1. */
  private tile(group: Group, rate: number, heat: number): HTMLElement {
    const state = group.error ? "down" : group.is_hot ? "hot" : group.exists ? "used" : "unused";
    const words =
      {down: "no answer", hot: `${short(rate)}/s, hot`, used: `${short(rate)}/s`, unused: "not used"}[state];
    const tile = h("li", {"data-state": state, "data-group": group.group}, h("b", {}, slotsOf(group)),
      h("span", {}, group.exists ? `${group.primary} · ${words}` : words));
    tile.style.setProperty("--heat", heat.toFixed(2));
    return tile;
  }
}
