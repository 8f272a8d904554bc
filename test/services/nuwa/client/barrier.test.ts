import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { NuwaClient } from '../../../../services/nuwa/contract.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { MemoryGroup } from './memory-group.ts';
import { pending } from './pending.ts';

let group: MemoryGroup;
let a: NuwaClient;
let b: NuwaClient;
beforeEach(async () => {
  group = await MemoryGroup.start(3);
  [a, b] = await Promise.all([group.client({ creator: 'a' }), group.client({ creator: 'b' })]);
});
afterEach(() => group.close());

const names = async (path: string): Promise<string[]> => (await a.list(path)).children.map((child) => child.path.slice(path.length + 1));
/** Resolves when that many nodes queue at the path. */
const queued = (path: string, count: number): Promise<void> =>
  expect.poll(async () => (await a.list(path).catch(() => ({ children: [] }))).children.length).toBe(count);

describe('a double barrier', () => {
  test('lets nobody on before all are there, and nobody go before all are done, again and again', async () => {
    const clients = [a, b, await group.client(), await group.client()];
    const barriers = clients.map((client) => client.barrier('/b', 4));
    const log: string[] = [];
    await Promise.all(
      barriers.map(async (barrier, i) => {
        const random = seededRandom(i);
        for (let round = 0; round < 4; round++) {
          await new Promise((resolve) => setTimeout(resolve, random.int(15)));
          log.push(`come ${round}`);
          await barrier.enter();
          log.push(`work ${round}`);
          await new Promise((resolve) => setTimeout(resolve, random.int(15)));
          log.push(`done ${round}`);
          await barrier.leave();
          log.push(`gone ${round}`);
        }
      }),
    );
    for (let round = 0; round < 4; round++) {
      const last = (what: string) => log.lastIndexOf(`${what} ${round}`);
      const first = (what: string) => log.indexOf(`${what} ${round}`);
      expect(first('work'), log.join()).toBeGreaterThan(last('come'));
      expect(first('gone'), log.join()).toBeGreaterThan(last('done'));
    }
    expect(await names('/b')).toEqual([]);
  });

  test('of which all parties give up leaves nothing', async () => {
    const barriers = [a, b].map((client) => client.barrier('/given-up', 2));
    await Promise.all(barriers.map((barrier) => barrier.enter()));
    const signal = AbortSignal.abort(new Error('enough'));
    await Promise.all(barriers.map((barrier) => expect(barrier.leave({ signal })).rejects.toThrow('enough')));
    await expect.poll(() => names('/given-up')).toEqual([]);
  });

  test('goes on without a party that dies in it, and waits for another when one dies before', async () => {
    const dying = await group.client({ ttlMs: 300 });
    const one = a.barrier('/b', 2);
    const entering = dying.barrier('/b', 3).enter();
    entering.catch(() => {});
    await queued('/b', 1);
    group.expire(dying.session.id);
    await expect(entering).rejects.toMatchObject({ code: 'NoSession' });
    const entered = pending(one.enter());
    await queued('/b', 1);
    expect(entered.settled).toBe(false);
    const other = await group.client({ ttlMs: 300 });
    await Promise.all([entered.promise, other.barrier('/b', 2).enter()]);
    const leaving = pending(one.leave());
    await new Promise((resolve) => setTimeout(resolve, 30));
    expect(leaving.settled).toBe(false);
    group.expire(other.session.id);
    await leaving.promise;
    expect(await names('/b')).toEqual([]);
  });

  test('whose parties all died can be used again', async () => {
    const others = await Promise.all([group.client({ ttlMs: 300 }), group.client({ ttlMs: 300 })]);
    await Promise.all(others.map((other) => other.barrier('/b', 2).enter()));
    for (const { session } of others) group.expire(session.id);
    expect(await names('/b')).toEqual(['ready']);
    const both = [a.barrier('/b', 2), b.barrier('/b', 2)];
    await Promise.all(both.map((each) => each.enter()));
    await Promise.all(both.map((each) => each.leave()));
    expect(await names('/b')).toEqual([]);
  });

  test('is left by who gives up waiting, and refuses what makes no sense', async () => {
    const stop = new AbortController();
    const barrier = a.barrier('/b', 2);
    const entering = barrier.enter({ signal: stop.signal });
    entering.catch(() => {});
    await queued('/b', 1);
    stop.abort(new Error('no longer'));
    await expect(entering).rejects.toThrow('no longer');
    await queued('/b', 0);
    await expect(barrier.leave()).rejects.toMatchObject({ code: 'NotHeld' });
    expect(() => a.barrier('/b', 0)).toThrow(/BadArguments/);
    await Promise.all([barrier.enter(), b.barrier('/b', 2).enter()]);
    await expect(barrier.enter()).rejects.toMatchObject({ code: 'BadArguments' });
  });
});
