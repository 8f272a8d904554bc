/** Algorithms on directed graphs. A graph is given as `names`, and `after(name)`: the names that `name` must come after. */

/** Sorts names so that each comes after its dependencies, otherwise in the given order. Leaves out names in a cycle, and never throws. */
export function topologicalOrder(names: readonly string[], after: (name: string) => readonly string[]): string[] {
  const order: string[] = [];
  const placed = new Set<string>();
  const edges = new Map(names.map((name) => [name, after(name)]));
  let moved = true;
  while (moved) {
    moved = false;
    for (const [name, earlier] of edges) {
      if (!earlier.every((each) => placed.has(each))) continue;
      edges.delete(name);
      placed.add(name);
      order.push(name);
      moved = true;
    }
  }
  return order;
}

/** Returns a cycle as a list of names, with the first name repeated at the end; `undefined` if there is none. */
export function findCycle(names: readonly string[], after: (name: string) => readonly string[]): string[] | undefined {
  const finished = new Set<string>();
  const trail: string[] = [];
  const visit = (name: string): string[] | undefined => {
    const start = trail.indexOf(name);
    if (start >= 0) return [...trail.slice(start), name].reverse();
    if (finished.has(name)) return undefined;
    trail.push(name);
    for (const earlier of after(name)) {
      const cycle = visit(earlier);
      if (cycle) return cycle;
    }
    trail.pop();
    finished.add(name);
    return undefined;
  };
  for (const name of names) {
    const cycle = visit(name);
    if (cycle) return cycle;
  }
  return undefined;
}

/** Groups names that are in topological order, so that each is in a later level than those of `after` that precede it. */
export function levelsOf(order: readonly string[], after: (name: string) => readonly string[]): string[][] {
  const [depths, levels] = [new Map<string, number>(), [] as string[][]];
  for (const name of order) {
    const depth = 1 + Math.max(-1, ...after(name).map((earlier) => depths.get(earlier) ?? -1));
    depths.set(name, depth);
    (levels[depth] ??= []).push(name);
  }
  return levels;
}
