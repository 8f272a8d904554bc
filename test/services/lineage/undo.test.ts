import { afterAll, beforeAll, expect, test } from 'vitest';
import { lineageStorage } from '../../../infra/roles/lineage-storage.ts';
import { undoStorage } from '../../../infra/roles/pangu-master.ts';
import { newId } from '../../../services/base/ids.ts';
import { DAY_MS } from '../../../services/base/units.ts';
import { forgetOld } from '../../../services/lineage/forget-old.ts';
import { readJournal } from '../../../services/lineage/undo/entries.ts';
import { withJournal } from '../../../services/lineage/undo/journal.ts';
import { removeLeftovers } from '../../../services/odps/store/remove-leftovers.ts';
import { TABLES_DIRECTORY } from '../../../services/odps/store/store-files.ts';
import { deleteUnused } from '../../../services/oss/store/files.ts';
import { emptyTrash } from '../../../services/pangu/master/tree/trash.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../helpers/seeds.ts';
import { type LineageUnderTest, startLineage } from './lineage-under-test.ts';

let jobs: LineageUnderTest;
beforeAll(async () => {
  jobs = await startLineage();
});
afterAll(() => jobs?.stop());

type Outputs = Parameters<LineageUnderTest['prepare']>[2];

async function run(outputs: Outputs, value: number, { forMs = DAY_MS, inputs = [] as Outputs, useTrash = false } = {}): Promise<string> {
  const request = await jobs.prepare(`job-${value}`, inputs, outputs, value);
  request.lineage!.undoable = { forMs, cursors: [] };
  if (useTrash) request.publications[0]!.useTrash = true;
  await jobs.publish(request);
  return request.runId;
}
const undo = (runId: string, isPreview = false) => jobs.pangu.publish(newId(), [], { undo: { runIds: [runId], isPreview } });
const maintain = (freeBytes: number) => withJournal(undefined as never, undoStorage).maintain!(jobs.db, freeBytes);
const statesOf = async (runs: string[]) => (await readJournal(jobs.db, runs)).map(({ state }) => state).reverse();

/** Deletes all that would expire within three days. */
async function collectGarbage(): Promise<void> {
  await removeLeftovers(jobs.db, jobs.pangu, Date.now() + 3 * DAY_MS);
  await deleteUnused(jobs.db, jobs.pangu, 0);
}

test('seeded runs, undos, other writes and garbage collections leave what a model says', async () => {
  const [random, bucket] = [seededRandom(RUN_SEED), await jobs.newBucket()];
  await jobs.ask('create table parts (n int, part text) partitioned by (part)');
  await jobs.ask('create table whole (n int)');
  const valuesOf = (lines: string[]) => lines.map((line) => line.split(' ').at(-1)!);
  const targets = [
    ...['a', 'b'].map((part) => ({
      output: { location: 'parts', partition: { part } },
      read: () => jobs.linesOf(`select n from parts where part = '${part}'`),
      add: (n: number) => jobs.ask(`insert into parts values (${n}, '${part}')`),
    })),
    { output: 'whole', read: () => jobs.linesOf('from whole'), add: (n: number) => jobs.ask(`insert into whole values (${n})`) },
    {
      output: '/model',
      read: async () => valuesOf(await jobs.filesIn('/model')),
      add: (n: number) => jobs.pangu.writeFile(`/model/_${n}`, `${n}`, { parents: true }),
    },
    { output: `oss://${bucket}/out`, read: async () => valuesOf(await jobs.objectsIn(bucket)), add: undefined },
  ].map((target) => ({ ...target, states: [{ by: '', values: [] as string[] }] }));
  const runs: { runId: string; written: typeof targets }[] = [];
  const outcomes = new Set<boolean>();
  for (let n = 0; n < seeds(160, 60); n++) {
    const [choice, one] = [random.int(10), targets[random.int(targets.length)]!];
    if (choice < 4 || runs.length === 0) {
      const written = targets.filter((each) => each === one || random.int(3) === 0);
      const runId = await run(
        written.map(({ output }) => output),
        n,
      );
      runs.push({ runId, written });
      for (const { states } of written) states.push({ by: runId, values: [`${n}`] });
    } else if (choice < 8) {
      const chosen = runs.at(-1 - random.int(Math.min(2, runs.length)))!;
      const isLast = chosen.written.every(({ states }) => states.at(-1)!.by === chosen.runId);
      outcomes.add(isLast);
      await expect(undo(chosen.runId, true)).rejects.toMatchObject({ details: { participantCode: isLast ? 'RolledBack' : 'CannotUndo' } });
      await (isLast ? undo(chosen.runId) : expect(undo(chosen.runId)).rejects.toThrow('since'));
      if (isLast) for (const { states } of runs.splice(runs.indexOf(chosen), 1)[0]!.written) states.pop();
    } else if (choice === 8 && one.add) {
      await one.add(n);
      one.states.push({ by: '', values: [...one.states.at(-1)!.values, `${n}`] });
    } else await collectGarbage();
    for (const { read, states } of targets) expect((await read()).sort(), `step ${n}`).toEqual(states.at(-1)!.values.toSorted());
    for (const { path } of (await jobs.store.read(['parts', 'whole'])).flatMap(({ files }) => files)) await jobs.pangu.stat(path);
  }
  expect(outcomes.size).toBe(2);
});

test('an undo restores lineage, makes readers stale, and drops a table that the run has created', async () => {
  await jobs.write('/source/a');
  const first = await run(['made'], 1001, { inputs: ['/source'] });
  const second = await run(['made'], 1002);
  await run(['/report'], 1003, { inputs: ['made'] });
  await expect(undo(first)).rejects.toThrow(`job-1002 (run ${second}) has published made since`);
  await forgetOld(jobs.db, lineageStorage);
  await undo(second);
  expect([await jobs.states('job-1001'), await jobs.states('job-1002'), await jobs.states('job-1003')]).toEqual([
    ['fresh'],
    [],
    ['stale: made changed'],
  ]);
  await expect(undo(second)).rejects.toThrow('undone already');
  await undo(first);
  expect(await jobs.store.read(['made'])).toEqual([]);
});

test("an append is undone although its rows were compacted with other writers' rows days ago", async () => {
  await jobs.ask('create table log (n int)');
  for (let n = 0; n < 17; n++) await jobs.ask(`insert into log values (${n})`);
  const before = await jobs.linesOf('from log');
  const { runId, lineage } = await jobs.prepare('log', [], ['log'], 99);
  const tables = [await jobs.load(runId, { table: 'log', append: true }, 'select 99 as n')];
  await jobs.publish({ runId, publications: [], tables, lineage: { ...lineage!, undoable: { forMs: DAY_MS, cursors: [] } } });
  expect(await jobs.engine.compact('log', new AbortController().signal)).toBeGreaterThan(0);
  await collectGarbage();
  await undo(runId);
  await collectGarbage();
  expect(await jobs.linesOf('from log')).toEqual(before);
  expect(await jobs.pangu.glob(`${TABLES_DIRECTORY}/${(await jobs.store.read(['log']))[0]!.id}/*`)).toHaveLength(17);
});

test.each([
  [true, ['part-00000: 1']],
  [undefined, ['part-00000: 2']],
] as const)('a directory in the trash outlives its expiry, but not its emptying by hand; expiry: %s', async (isExpiry, files) => {
  await jobs.pangu.setTrashRetentionMs(DAY_MS);
  await run(['/trashed'], 1);
  const runId = await run(['/trashed'], 2, { useTrash: true, inputs: ['/trashed'] });
  await emptyTrash({ db: jobs.db } as never, { beforeMs: Date.now() + DAY_MS, isExpiry });
  await (isExpiry ? undo(runId) : expect(undo(runId)).rejects.toThrow('not kept any more'));
  expect(await jobs.filesIn('/trashed')).toEqual(files);
});

test.each(['publish.committing', 'publish.committed'])('a master that dies at %s undoes everything once', async (point) => {
  await run(['/killed', 'killed'], 1);
  const runId = await run(['/killed', 'killed'], 2);
  const { stopped } = await jobs.cluster.processes.get('master')!.stopAt(point);
  const undoing = undo(runId);
  await stopped;
  await jobs.cluster.killMaster();
  await jobs.cluster.startMaster();
  await undoing;
  expect([await jobs.filesIn('/killed'), await jobs.linesOf('from killed')]).toEqual([['part-00000: 1'], ['1']]);
});

test('replaced outputs go when their time is over, and the oldest first when the disks or a quota fill', async () => {
  for (let round = 0; round < 20; round++) await maintain(0);
  const runs = [await run(['/full'], 100_000, { forMs: 1 })];
  for (const n of [1, 2, 3]) runs.push(await run(['/full'], 100_000 + n));
  await maintain(1e12);
  expect(await statesOf(runs)).toEqual(['released', 'kept', 'kept', 'kept']);
  await maintain(50);
  expect(await statesOf(runs)).toEqual(['released', 'released', 'kept', 'kept']);
  await expect(undo(runs[1]!)).rejects.toThrow('not kept any more');

  await jobs.pangu.setQuota('/', { bytes: (await jobs.pangu.usage('/')).logicalBytes + 30 });
  for (let n = 0; n < 12; n++) runs.push(await run(['/full'], 200_000 + n));
  await undo(runs.at(-1)!);
  expect(await jobs.filesIn('/full')).toEqual(['part-00000: 200010']);
});
