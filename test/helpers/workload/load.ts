import assert from 'node:assert/strict';
import type { TestHost } from '../test-host.ts';

/** With `new`, an object is not read again once it has been verified. */
export type Scope = 'all' | 'new';

/** One kind of work that users do while hosts fail. */
export interface Load {
  name: string;
  /** The pause between two steps. Without it, steps only measure a recovery. */
  pauseMs?: number;
  /** A workflow goes through any host that is up. Requests go to each host, also to one that is away. */
  kind: 'workflows' | 'requests';
  /** Rejects with an `AssertionError` if an answer is wrong, and with another error if there is none. */
  step(host: TestHost): Promise<void>;
  /** Starts a long step, and returns when it is under way, so that a fault hits it. */
  begin?(): Promise<void>;
  /** What counts as an answer after a fault, if a step takes long even without one. @default step */
  probe?(): Promise<void>;
  /** Compares what the cluster has with all that it has acknowledged. Rejects like `step`. @returns the number of items */
  verify(host: TestHost, scope: Scope): Promise<number>;
}

/** The model of a store of numbers. A write without an answer may or may not have happened. */
export class Ledger {
  readonly #durable = new Set<number>();
  #last = 0;

  async write(store: (id: number) => Promise<unknown>): Promise<number> {
    const id = ++this.#last;
    await store(id);
    this.#durable.add(id);
    return id;
  }

  /** A read must show all that was acknowledged or read before it began, and nothing twice. */
  async check(read: () => Promise<number[]>): Promise<number[]> {
    const expected = [...this.#durable];
    const ids = await read();
    const found = new Set(ids);
    const lost = expected.filter((id) => !found.has(id));
    const invented = ids.filter((id) => !(id >= 1 && id <= this.#last));
    assert.deepEqual({ lost, invented, doubled: ids.length - found.size }, { lost: [], invented: [], doubled: 0 });
    for (const id of ids) this.#durable.add(id);
    return ids;
  }
}
