import { setImmediate as settle } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import type { ClientContext } from '../../../../services/pangu/client/context.ts';
import { RandomReader } from '../../../../services/pangu/client/random-reader.ts';
import { type FileStat, PanguError } from '../../../../services/pangu/contract.ts';
import { NodeFailures } from '../../../../services/pangu/core/node-failures.ts';
import { crc } from '../../../../services/pangu/crc.ts';
import { RANDOM_INDEXES_MAX, RANDOM_LOCATION_MS } from '../../../../services/pangu/random-contract.ts';
import { ManualClock } from '../../../helpers/manual-clock.ts';

const CHUNK_BYTES = 4;
const SIZE = 2 * RANDOM_INDEXES_MAX * CHUNK_BYTES;
const ZEROS = '\0'.repeat(CHUNK_BYTES);
const LATE_MS = RANDOM_LOCATION_MS + 1;

/** A chunk with one replica. */
interface Chunk {
  chunk: string;
  version: number;
  node: string;
  text: string;
}

const OLD: Chunk = { chunk: 'c1', version: 1, node: 'a', text: 'old!' };

/** A fake server. It computes each reply when the request arrives. The test can delay the reply. */
class Replies {
  count = 0;
  /** Runs before each reply. */
  delay = (): void => {};
  #next: Promise<void> | undefined;

  /** Holds back the reply to the next request. @returns a function that sends it, or fails it with an error */
  holdNext(): (error?: Error) => void {
    let release!: (error?: Error) => void;
    this.#next = new Promise((resolve, reject) => {
      release = (error) => (error ? reject(error) : resolve());
    });
    return release;
  }

  async send<T>(reply: T): Promise<T> {
    const held = this.#next;
    this.#next = undefined;
    this.count++;
    await held;
    this.delay();
    return reply;
  }
}

/** A reader of a file in which only chunk 0 exists. */
function createReader() {
  const clock = new ManualClock();
  const chunks = new Map([[0, OLD]]);
  const file = { size: SIZE };
  const master = new Replies();
  const server = new Replies();
  const randomLocate = ({ indexes }: { indexes: number[] }) => {
    expect(indexes.length).toBeLessThanOrEqual(RANDOM_INDEXES_MAX);
    const places = [...chunks]
      .filter(([index]) => indexes.includes(index))
      .map(([index, { chunk, version, node }]) => ({ index, chunk, version, wanted: 1, replicas: [{ node, address: node }] }));
    return master.send({ size: file.size, open: true, chunks: places });
  };
  const randomRead = (request: { chunk: string }) => {
    const attachment = Buffer.from([...chunks.values()].find(({ chunk }) => chunk === request.chunk)!.text);
    return server.send({ body: { crc: crc(attachment) }, attachment });
  };
  const context = {
    clock: { monotonicMs: () => clock.monotonicMs(), sleep: async (ms: number) => clock.advance(ms) },
    failures: new NodeFailures(),
    masters: { randomLocate },
    chunkServerAt: () => ({ randomRead }),
  } as unknown as ClientContext;
  const reader = new RandomReader(context, 'f1', { path: '/disk', state: 'open', size: SIZE, chunkBytes: CHUNK_BYTES } as FileStat);
  const read = async (index: number, count = 1) => (await reader.read(index * CHUNK_BYTES, count * CHUNK_BYTES)).toString();
  const readMany = (index: number) => Promise.all(Array.from({ length: 40 }, () => read(index))).then((texts) => [...new Set(texts)]);
  return { clock, chunks, file, master, server, reader, read, readMany };
}

describe('a reader of a random file', () => {
  describe('returns zeros only for chunks that do not exist', () => {
    it('when the location is forgotten at any point of a read', async () => {
      for (let ticks = 0; ticks < 30; ticks++) {
        const { reader, read } = createReader();
        const reading = read(0);
        for (let tick = 0; tick < ticks; tick++) await Promise.resolve();
        reader.forget(0);
        expect(await reading, `after ${ticks} ticks`).toBe(OLD.text);
      }
    });

    it('when a location is forgotten while a long read asks for the others', async () => {
      const { master, reader, read } = createReader();
      master.delay = () => master.count === 2 && reader.forget(0);
      expect((await read(0, RANDOM_INDEXES_MAX + 1)).slice(0, CHUNK_BYTES)).toBe(OLD.text);
    });

    it('when the master is so slow that a long read runs out of patience', async () => {
      const { clock, chunks, master, read } = createReader();
      chunks.clear();
      chunks.set(RANDOM_INDEXES_MAX, OLD);
      master.delay = () => master.count === 1 && clock.advance(60_000);
      expect((await read(0, RANDOM_INDEXES_MAX + 1)).slice(-CHUNK_BYTES)).toBe(OLD.text);
    });

    it('when the chunk was created after a request that is still under way', async () => {
      const { chunks, master, read, readMany } = createReader();
      const release = master.holdNext();
      const before = read(1);
      await settle();
      chunks.set(1, { ...OLD, chunk: 'c2', text: 'new!' });
      const after = readMany(1);
      await settle();
      release();
      expect(await before).toBe(ZEROS);
      expect(await after).toEqual(['new!']);
    });

    it('when the chunk was created after the last read', async () => {
      const { chunks, read } = createReader();
      expect(await read(0, 2)).toBe(OLD.text + ZEROS);
      chunks.set(1, { ...OLD, chunk: 'c2', text: 'new!' });
      expect(await read(0, 2)).toBe('old!new!');
    });
  });

  describe('with a reply that arrives after the location has expired', () => {
    it('accepts it if the replica is still valid', async () => {
      const { clock, server, read } = createReader();
      server.delay = () => clock.advance(LATE_MS);
      expect(await read(0)).toBe(OLD.text);
      expect(server.count).toBe(1);
    });

    it('accepts it if the replies of the master are late too', async () => {
      const { clock, master, server, readMany } = createReader();
      master.delay = server.delay = () => clock.advance(LATE_MS);
      expect(await readMany(0)).toEqual([OLD.text]);
      expect(server.count).toBe(40);
    });

    it.each<[string, Partial<Chunk> | undefined]>([
      ['has another version', { version: 2 }],
      ['has lost this replica', { node: 'b' }],
      ['was replaced', { chunk: 'c2' }],
      ['was removed', undefined],
    ])('drops it if the chunk %s', async (_, change) => {
      const { clock, chunks, server, read } = createReader();
      const release = server.holdNext();
      const reading = read(0);
      await settle();
      clock.advance(LATE_MS);
      if (change) chunks.set(0, { ...OLD, ...change, text: 'new!' });
      else chunks.delete(0);
      release();
      expect(await reading).toBe(change ? 'new!' : ZEROS);
    });

    it('fails with the error of the master if the file was removed', async () => {
      const { clock, master, server, read } = createReader();
      server.delay = () => {
        clock.advance(LATE_MS);
        master.holdNext()(new PanguError('ENOENT', 'the file was removed'));
      };
      await expect(read(0)).rejects.toThrow('/disk was removed while it was read');
    });
  });

  describe('with parallel reads', () => {
    it('asks the master once each time that a location expires', async () => {
      const { clock, master, readMany } = createReader();
      for (const requests of [1, 2]) {
        expect(await readMany(0)).toEqual([OLD.text]);
        expect(await readMany(0)).toEqual([OLD.text]);
        expect(master.count).toBe(requests);
        clock.advance(LATE_MS);
      }
    });

    it('asks twice for a missing chunk: for the first read, and for all that began after that request', async () => {
      const { master, readMany } = createReader();
      expect(await readMany(1)).toEqual([ZEROS]);
      expect(master.count).toBe(2);
    });

    it.each(['has expired', 'was forgotten'])('neither waits for a request that %s, nor caches its answer', async (what) => {
      const { clock, chunks, master, reader, read } = createReader();
      const release = master.holdNext();
      const first = read(0);
      if (what === 'has expired') clock.advance(LATE_MS);
      else reader.forget();
      chunks.set(0, { ...OLD, chunk: 'c2', text: 'new!' });
      expect(await read(0)).toBe('new!');
      release();
      await first;
      expect(await read(0)).toBe('new!');
    });

    it('does not cache a request that failed', async () => {
      const { master, read, readMany } = createReader();
      master.holdNext()(new Error('no master is up'));
      await expect(readMany(0)).rejects.toThrow('no master is up');
      expect(await read(0)).toBe(OLD.text);
    });

    it('keeps the newer length when replies arrive out of order', async () => {
      const { file, master, reader } = createReader();
      const release = master.holdNext();
      const first = reader.refreshLength();
      file.size++;
      await reader.refreshLength();
      release();
      await first;
      expect(reader.length).toBe(SIZE + 1);
    });
  });
});
