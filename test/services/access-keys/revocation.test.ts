import { setImmediate as turn } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { migrateDatabase } from '../../../infra/database.ts';
import { createFindKey, createKey, KeyWatch } from '../../../services/access-keys/client.ts';
import { storeRevocations } from '../../../services/access-keys/store-revocations.ts';
import { openDatabase } from '../../../services/base/database.ts';
import { silentLogger } from '../../../services/base/log.ts';
import { NOBODY } from '../../../services/kuafu/guard-contract.ts';
import { checkDependencies, earliestRevocation, REPLACED, type Revocation } from '../../../services/zhongkui/core/revocation.ts';
import { ManualClock } from '../../helpers/manual-clock.ts';
import { withPostgres } from '../../helpers/postgres.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../helpers/seeds.ts';

const capabilities = [{ resource: 'oss://local/photos', operations: ['read' as const] }];
const rotation = (to: string, fromMs = 0): Revocation => ({ expiresAtMs: 0, fromMs, reason: REPLACED + to });
/** Its reason, which a user has typed, reads like that of a rotation. */
const REVOCATION: Revocation = { expiresAtMs: 0, reason: `${REPLACED}a colleague` };

test('access keys work until their maker is revoked, through rotations, and after Nuwa has forgotten both', async () => {
  const postgres = await withPostgres();
  await migrateDatabase(postgres.url);
  const { db, close } = openDatabase(postgres.url, { connectionsMax: 2 });
  onTestFinished(() => close().then(postgres.stop));
  const context = { cluster: 'local', db, clusterKey: () => Buffer.alloc(32), log: silentLogger };
  const entries = new Map<string, Revocation>();
  const list = { version: 0, check: (ids: readonly string[]) => checkDependencies(ids, entries) };
  const random = seededRandom(RUN_SEED);
  const people = ['a', 'b', 'c'].map((key) => ({ key, hasLeft: false }));
  const makers = new Map<string, { hasLeft: boolean }>();
  for (let step = 0; step < 80; step++) {
    const [at, choice] = [random.int(people.length), random.int(8)];
    const person = people[at]!;
    if (choice < 2) {
      const caller = { ...NOBODY, revocableBy: [person.key], refusal: () => undefined };
      makers.set((await createKey(context, { name: 'k', capabilities }, caller)).accessKeyId, person);
    } else if (choice < 5) {
      entries.set(person.key, rotation(`key-${step}`));
      person.key = `key-${step}`;
    } else if (choice < 6) {
      entries.set(person.key, REVOCATION);
      person.hasLeft = true;
      people[at] = { key: `key-${step}`, hasLeft: false };
    } else {
      await storeRevocations(db, list);
      entries.clear();
    }
    const find = createFindKey(db, context.clusterKey, undefined, list);
    for (const [id, { hasLeft }] of makers) expect((await find(id)) === undefined, `step ${step}`).toBe(hasLeft);
  }
});

test("the overlap of a rotated key ends when its successor is revoked, but not with the successor's own overlap", () => {
  const entries = new Map(Object.entries({ a: rotation('b', 100), b: rotation('c', 50) }));
  expect(earliestRevocation(['a'], entries)?.fromMs).toBe(100);
  expect(earliestRevocation(['a'], entries.set('c', REVOCATION))?.fromMs).toBe(Number.NEGATIVE_INFINITY);
});

const secret = 'old';

test.each([
  ['is unchanged', async () => ({ capabilities, secret }), []],
  ['gains rights', async () => ({ capabilities: [{ ...capabilities[0]!, resource: 'oss://local/' }], secret }), []],
  ['loses rights', async () => ({ capabilities: [], secret }), [1_000]],
  ['gets a new secret', async () => ({ capabilities, secret: 'new' }), [1_000]],
  ['is revoked', async () => undefined, [1_000]],
  ['is in a database that is down', () => Promise.reject(new Error('down')), [25_000]],
  ['is in a database that hangs', () => new Promise<undefined>(() => {}), [25_000]],
])('a long use of a key that %s ends in time, or goes on', async (_, find, expected) => {
  const clock = new ManualClock();
  const endedAtMs: number[] = [];
  const stop = new KeyWatch(find, clock).add('key', { capabilities, secret }, () => endedAtMs.push(clock.nowMs()));
  for (let second = 0; second <= 60; second++) {
    if (second === 60) stop();
    clock.advance(1_000);
    await turn();
  }
  expect(endedAtMs).toEqual(expected);
  expect(clock.sleeping).toBe(0);
});
