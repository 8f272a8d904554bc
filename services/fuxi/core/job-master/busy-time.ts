/** Adds up how long the containers of each task were busy. It uses the tasks' progress reports, because killed attempts report no duration. */
export class BusyTime {
  /** By task and shard (a large task is divided into shards, each with its own TaskMaster). */
  readonly #tasks = new Map<string, Map<number, { ms: number; containers: number; sinceMs: number }>>();

  set(task: string, shard: number, containers: number, nowMs: number): void {
    const shards = this.#tasks.get(task) ?? new Map();
    const before = shards.get(shard);
    const ms = before ? before.ms + before.containers * (nowMs - before.sinceMs) : 0;
    this.#tasks.set(task, shards.set(shard, { ms, containers, sinceMs: nowMs }));
  }

  msOf(task: string, nowMs: number): number {
    const shards = [...(this.#tasks.get(task)?.values() ?? [])];
    return shards.reduce((sum, { ms, containers, sinceMs }) => sum + ms + containers * (nowMs - sinceMs), 0);
  }
}
