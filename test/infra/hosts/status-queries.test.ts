import { sql } from 'drizzle-orm';
import fc from 'fast-check';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { migrateDatabase } from '../../../infra/database.ts';
import { type OpenDatabase, openDatabase } from '../../../services/base/database.ts';
import { countLastReplicas } from '../../../services/pangu/master/ops/count-last-replicas.ts';
import { countReplicas } from '../../../services/pangu/master/replicas/count-replicas.ts';
import { chunks, inodes, replicas } from '../../../services/pangu/tables.ts';
import type { Anomaly } from '../../../services/shennong/contract.ts';
import { createSharedAnomalyStore } from '../../../services/shennong/store.ts';
import { type TestPostgres, withPostgres } from '../../helpers/postgres.ts';
import { RUN_SEED } from '../../helpers/seeds.ts';

let postgres: TestPostgres;
let database: OpenDatabase;
beforeAll(async () => {
  postgres = await withPostgres();
  await migrateDatabase(postgres.url);
  database = openDatabase(postgres.url);
});
afterAll(async () => {
  await database?.close();
  await postgres?.stop();
});

it('counts the replicas on running nodes, also of open chunks', async () => {
  const { db } = database;
  const someNodes = fc.subarray(['a', 'b', 'c', 'd']);
  const file = fc.record({
    nodes: someNodes,
    wanted: fc.constantFrom(1, 3),
    length: fc.nat(2),
    isDeleted: fc.boolean(),
    state: fc.constantFrom('open', 'sealed'),
  });
  const files = fc.sample(file, { numRuns: 200, seed: RUN_SEED }).map((each, i) => ({ ...each, id: `f${i}` }));
  await db
    .insert(inodes)
    .values(
      files.map(
        ({ id, wanted, isDeleted }) =>
          ({ id, name: id, type: 'file', state: 'closed', replicas: wanted, deletedAt: isDeleted ? new Date() : null }) as const,
      ),
    );
  await db.insert(chunks).values(files.map(({ id, length, state }) => ({ id, file: id, index: 0, length, state })));
  await db.insert(replicas).values(files.flatMap(({ id, nodes }) => nodes.map((node) => ({ chunk: id, node }))));
  const keyOf = (nodes: string[], isUnreplicated: boolean): string => `${isUnreplicated} ${nodes.length === 1 ? nodes : nodes.length}`;
  for (const up of fc.sample(someNodes, { numRuns: 20, seed: RUN_SEED })) {
    const expected = files
      .filter(({ length, isDeleted }) => length > 0 && !isDeleted)
      .map(({ nodes, wanted }) =>
        keyOf(
          nodes.filter((node) => up.includes(node)),
          wanted === 1,
        ),
      );
    const found = (await countReplicas(db, up)).flatMap((group) => Array(group.chunks).fill(keyOf(group.nodes, group.isUnreplicated)));
    expect(found.sort()).toEqual(expected.sort());
    const onlyOnA = files.filter(
      ({ length, isDeleted, nodes }) =>
        length > 0 && !isDeleted && nodes.includes('a') && !nodes.some((node) => node !== 'a' && up.includes(node)),
    );
    const context = { db, chunkServers: { list: () => up.map((id) => ({ id })) } };
    expect(await countLastReplicas(context as never, { node: 'a' })).toEqual({ chunks: onlyOnA.length });
  }
});

it('records a firing once, although three Shennongs get it at once with different times, and again later', async () => {
  const store = createSharedAnomalyStore(database.db);
  const delays = fc.array(fc.nat(5_000), { minLength: 3, maxLength: 3 });
  const property = fc.asyncProperty(delays, async (delaysMs) => {
    await database.db.execute(sql`delete from shennong.anomalies`);
    const send = async (firing: number, state: Anomaly['state']): Promise<number> => {
      const sent = delaysMs.map((delayMs) => {
        const startsAtMs = Date.UTC(2026, 0, 1) + firing * 60_000 + delayMs;
        const alert = { fingerprint: 'f', alert: 'HostDown', severity: 'critical', summary: '', labels: {}, annotations: {} };
        return store.record([{ ...alert, state, startsAtMs, ...(state === 'resolved' && { endsAtMs: startsAtMs + 30_000 }) }]);
      });
      return (await Promise.all(sent)).flat().length;
    };
    expect([
      await send(0, 'firing'),
      await send(0, 'resolved'),
      await send(0, 'firing'),
      await send(1, 'firing'),
      await send(0, 'resolved'),
      await send(0, 'firing'),
    ]).toEqual([1, 1, 0, 1, 0, 0]);
    expect((await store.newest(10)).map(({ state }) => state)).toEqual(['firing', 'resolved']);
  });
  await fc.assert(property, { numRuns: 5 });
});
