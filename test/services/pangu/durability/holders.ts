import type postgres from 'postgres';

/**
 * Keeps track of which disks must hold the acknowledged data of each chunk. A node becomes a holder when it gets a replica. It stops being one when
 * a fault destroys its copy, when a write misses it, or when the chunk has enough other replicas. If Pangu drops it for any other reason, it stays a
 * holder here, and the data must still be readable from it.
 */
export interface HeldChunk {
  file: string;
  index: number;
  isOpen: boolean;
  /** The nodes in its rows when they were last read. */
  nodes: string[];
  holders: Set<string>;
  writes: number;
}

/** The number of writes of each chunk that a node held when a snapshot of its disk was taken. */
export type Held = Map<string, number>;

export class Holders {
  readonly #sql: postgres.Sql;
  #chunks = new Map<string, HeldChunk>();

  constructor(sql: postgres.Sql) {
    this.#sql = sql;
  }

  of(file: string): HeldChunk[] {
    return [...this.#chunks.values()].filter((chunk) => chunk.file === file);
  }

  entries(): [string, HeldChunk][] {
    return [...this.#chunks];
  }

  /** Reads the rows. `written`: chunks to which a write was sent since the last call. */
  async observe(written: readonly HeldChunk[] = []): Promise<void> {
    const found = await this.#sql`
      select c.id, '/' || i.name as file, c.index, c.state = 'open' as "isOpen", i.replicas as wanted,
        array(select node from pangu.replicas where chunk = c.id order by node) as nodes
      from pangu.chunks c join pangu.inodes i on i.id = c.file where i.deleted_at is null and c.length > 0 order by i.name, c.index`;
    const before = this.#chunks;
    this.#chunks = new Map();
    for (const { id, file, index, isOpen, wanted, nodes } of found) {
      const chunk = before.get(id) ?? { file, index, isOpen, nodes: [] as string[], holders: new Set<string>(), writes: 0 };
      for (const node of nodes) if (!chunk.nodes.includes(node)) chunk.holders.add(node);
      if (written.includes(chunk)) chunk.writes++;
      if (written.includes(chunk) || nodes.length >= wanted)
        for (const node of chunk.holders) if (!nodes.includes(node)) chunk.holders.delete(node);
      this.#chunks.set(id, Object.assign(chunk, { nodes, isOpen }));
    }
  }

  heldBy(node: string): Held {
    return new Map(this.entries().flatMap(([id, { holders, writes }]) => (holders.has(node) ? [[id, writes]] : [])));
  }

  /** The node's disk was replaced by one that has only `held`. */
  replaceDisk(node: string, held: Held): void {
    for (const [id, chunk] of this.#chunks) if (held.get(id) !== chunk.writes) chunk.holders.delete(node);
  }

  /** Every replica in the rows has just been verified. */
  async verified(): Promise<void> {
    this.#chunks.clear();
    await this.observe();
  }
}
