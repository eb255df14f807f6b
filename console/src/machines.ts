// A machine runs a node for each of its cores, and operators see machines: the nodes of a view, folded into them.
import type {ClusterNode, Load, Move, View} from "./model";

/** Has the id, name and address of its first node, and the state and load of all. */
export interface Machine extends ClusterNode {
  /** With those of cores that are being added, which `cores` does not count yet. */
  nodes: ClusterNode[];
  cores: number;
  coresDown: number;
}

/** `self`, `leader`, the change's `node` and the ends of `moves` are machines too. */
export interface MachineView extends Omit<View, "nodes"> {
  machines: Machine[];
  /** By the id of any node. */
  machineOf: Map<number, Machine>;
  /** Whether any machine has several nodes. */
  hasCores: boolean;
}

export function byMachine({nodes, ...view}: View): MachineView {
  const groups = new Map<number, ClusterNode[]>();
  for (const node of nodes) {
    const id = node.machine ?? node.id;
    groups.set(id, [...(groups.get(id) ?? []), node]);
  }
  const machines = [...groups.values()].map(foldNodes);
  const machineOf = new Map(machines.flatMap((machine) => machine.nodes.map((node) => [node.id, machine] as const)));
  return {
    ...view,
    machines,
    machineOf,
    hasCores: machines.length < nodes.length,
    self: machineName(machines, view.self),
    leader: machineName(machines, view.leader),
    change: view.change && {...view.change, node: machineName(machines, view.change.node)},
    moves: view.moves && foldMoves(view.moves, machineOf),
  };
}

/** A node that no machine has keeps its own name. */
export function machineName(machines: Machine[], node: string): string {
  return machines.find((machine) => machine.nodes.some(({name}) => name === node))?.name ?? node;
}

function foldNodes(nodes: ClusterNode[]): Machine {
  const first = nodes[0]!;
  const cores = first.state === "joining" ? nodes : nodes.filter((node) => node.state !== "joining");
  const states = cores.map((node) => node.state);
  const loads = nodes.flatMap((node) => node.load ?? []);
  return {
    ...first,
    nodes,
    cores: cores.length,
    coresDown: states.filter((state) => state === "down").length,
    state: foldStates(states),
    load: loads.length > 0 ? loads.reduce(addFigures<Load>) : undefined,
  };
}

/** A machine is up, down or drained only if all its cores are. */
function foldStates(states: string[]): string {
  if (new Set(states).size === 1) return states[0]!;
  if (states.includes("down")) return "degraded";
  if (states.includes("drained")) return "draining";
  return states.find((state) => state !== "up")!;
}

/** Amounts and rates add up. Latencies are those of the slowest node, and ages those of the latest event. */
function addFigures<Figures extends object>(one: Figures, other: Figures): Figures {
  const sum = {...one} as Record<string, unknown>;
  for (const [key, value] of Object.entries(other)) {
    const own = sum[key];
    if (own === undefined) sum[key] = value;
    else if (typeof own === "object") sum[key] = addFigures(own, value);
    else if (typeof own !== "number") continue;
    else if (key.endsWith("_ms")) sum[key] = Math.max(own, value);
    else if (key === "uptime_s" || key === "last_s") sum[key] = Math.min(own, value);
    else sum[key] = own + value;
  }
  return sum as Figures;
}

function foldMoves(moves: Move[], machineOf: Map<number, Machine>): Move[] {
  const sums = new Map<string, Move>();
  for (const move of moves) {
    const from = machineOf.get(move.from)?.id ?? move.from;
    const to = machineOf.get(move.to)?.id ?? move.to;
    // A shard that only changes its core stays on the machine.
    if (from === to) continue;
    const sum = sums.get(`${from} ${to}`) ?? {from, to, copying: 0, settling: 0};
    sum.copying += move.copying;
    sum.settling += move.settling;
    sums.set(`${from} ${to}`, sum);
  }
  return [...sums.values()];
}
