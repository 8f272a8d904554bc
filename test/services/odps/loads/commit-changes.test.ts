/** Publications that mix a load, copies and relations, beside another writer, against a model. The test takes the part of the tasks. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { newId } from '../../../../services/base/ids.ts';
import { taskDirectory } from '../../../../services/fuxi/contract.ts';
import type { LoadedTable } from '../../../../services/fuxi/tables-contract.ts';
import type { CopyChange } from '../../../../services/odps/copies-contract.ts';
import type { StoredTable, TableFile } from '../../../../services/odps/core/stored-table.ts';
import { createStagedChanges, readTablesAfter } from '../../../../services/odps/loads/staged-changes.ts';
import type { RelationContent } from '../../../../services/odps/relations-contract.ts';
import { readTables } from '../../../../services/odps/store/read-tables.ts';
import { type PublishingUnderTest, startPublishing } from '../../../activities/fuxi/publishing-under-test.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../../helpers/seeds.ts';

let jobs: PublishingUnderTest;
beforeAll(async () => {
  jobs = await startPublishing();
});
afterAll(() => jobs?.stop());

const ROUNDS = 12;
const columns = [{ id: 1, name: 'n', type: 'INTEGER' }];

/** Each file has one row. The numbers grow, so the first file of a table has its least one. */
type Model = Map<string, { rows: number[]; isView?: boolean }>;

interface Run {
  id: string;
  random: ReturnType<typeof seededRandom>;
  /** The number that this run writes. */
  n: number;
  /** The tables as they will be. */
  next: Model;
}

async function fileOf({ id, n }: Run): Promise<TableFile> {
  const { files } = await jobs.rowsOf(id, [`select ${n} as n`]);
  return { ...files[0]!, rows: 1, partition: [], ranges: null };
}

async function directoryOf({ id }: Run, task: string): Promise<string> {
  await jobs.pangu.writeFile(`${taskDirectory(id, task)}/output`, '', { parents: true });
  return taskDirectory(id, task);
}

async function stageRelations(run: Run, schema: string): Promise<LoadedTable> {
  const { random, n, next } = run;
  const names = [`${schema}.a`, `${schema}.b`];
  const present = await jobs.sqlTables.relations.list([schema], names);
  const changes = [];
  for (const name of names) {
    const before = present.find((relation) => relation.name === name);
    const way = random.int(before ? 4 : 2);
    let content: RelationContent = { kind: 'unchanged' };
    if (way === 0) {
      content = { kind: 'view', query: `select ${n} as n`, reads: [] };
      next.set(name, { rows: [n], isView: true });
    } else if (way === 1) {
      content = { kind: 'table', files: [await fileOf(run)] };
      next.set(name, { rows: [n] });
    } else if (way === 2 && before!.query === null) {
      content = { kind: 'table', files: [await fileOf(run)], remove: [before!.files![0]!.path] };
      next.set(name, { rows: [...next.get(name)!.rows.slice(1), n] });
    }
    changes.push({ name, base: before?.stamp, spelling: null, columns, comment: `run ${n}`, content, origin: {}, changedBy: run.id });
  }
  const directory = await directoryOf(run, 'relations');
  expect(await jobs.sqlTables.relations.stage({ owner: 'ann', changes }, directory)).toHaveProperty('next');
  return { table: schema, rows: 0, directory };
}

async function stageCopy(run: Run, schema: string): Promise<LoadedTable> {
  const { id, random, n, next } = run;
  const name = `${schema}.copy`;
  const [before] = (await jobs.sqlTables.mirrors.readSchema(schema)).copies;
  const way = before ? random.int(4) : 0;
  const remove = way === 0 ? 'all' : way === 1 ? [before!.files[0]!.path] : [];
  const add = way === 3 ? [] : [await fileOf(run)];
  const kept = remove === 'all' ? [] : next.get(name)!.rows.slice(remove.length);
  next.set(name, { rows: [...kept, ...add.map(() => n)] });
  const source = { group: 'default', connection: 'shop', schema: 'public', name: 'copy' };
  const state = { name, job: 'mirror', source, runId: id, changedBy: id, identity: '', excepted: [], server: '', bytes: 0 };
  const change: CopyChange = { state, base: before?.stamp, columns, comment: `run ${n}`, add, remove, addedRows: 0, removedRows: 0 };
  const directory = await directoryOf(run, 'mirror');
  expect(await jobs.sqlTables.mirrors.stage({ owner: 'ann', changes: [change] }, directory)).toBeUndefined();
  return { table: schema, rows: 0, directory };
}

function stageLoad({ id, random, n, next }: Run, table: string): Promise<LoadedTable> {
  const append = random.int(2) === 0;
  next.set(table, { rows: [...(append ? (next.get(table)?.rows ?? []) : []), n] });
  return jobs.load(id, { table, ...(append && { append }) }, `select ${n} as n`);
}

const summaryOf = ({ files, ...table }: StoredTable) => ({ ...table, files: files.length });

it.each(Array.from({ length: seeds(4, 1) }, (_, i) => RUN_SEED + i))(
  'a publication is whole or absent, and is what later tasks have seen, seed %i',
  { timeout: 300_000 },
  async (seed) => {
    const random = seededRandom(seed);
    let model: Model = new Map();
    for (let round = 1; round <= ROUNDS; round++) {
      const run: Run = { id: newId(), random, n: 10 * round, next: new Map(model) };
      const several = [await stageRelations(run, `models_${seed}`), await stageCopy(run, `copies_${seed}`)];
      const tables = [...several, await stageLoad(run, `loaded_${seed}`)];
      const staged = several.map(({ directory }) => directory);
      const changes = await createStagedChanges(jobs.pangu)(staged);
      const { tables: pending } = (await readTablesAfter(jobs.db, [...changes.values()])) as { tables: StoredTable[] };

      const editable = pending.map(({ name }) => name).filter((name) => model.has(name) && !model.get(name)!.isView);
      const edited = random.int(3) === 0 ? editable[random.int(3)] : undefined;
      if (edited) {
        await jobs.ask(`insert into ${edited} values (${run.n + 1})`);
        model.set(edited, { rows: [...model.get(edited)!.rows, run.n + 1] });
        const laterTask = jobs.sqlTables.resolve({ sql: '', tables: { input: { sqlTable: edited } }, staged });
        await expect(laterTask).rejects.toMatchObject({ code: 'ReadChanged' });
      }

      const publishing = jobs.publish({ runId: run.id, publications: [], tables });
      if (edited) await expect(publishing).rejects.toThrow(`${edited} changed after the job read it`);
      else {
        await publishing;
        model = run.next;
        for (const table of pending) expect((await readTables(jobs.db, [table.name])).map(summaryOf)).toEqual([summaryOf(table)]);
      }
      for (const [name, { rows }] of model)
        expect(await jobs.linesOf(`from ${name}`), `${name} in round ${round}`).toEqual(rows.map(String).sort());
    }
  },
);
