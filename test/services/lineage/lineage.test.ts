import { sql } from 'drizzle-orm';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { lineageStorage } from '../../../infra/roles/lineage-storage.ts';
import { rows } from '../../../services/base/database.ts';
import { newId } from '../../../services/base/ids.ts';
import { fileSelector, selectFiles } from '../../../services/fuxi/core/plan/table-partitions.ts';
import type { ColumnCondition } from '../../../services/fuxi/tables-contract.ts';
import type { Output } from '../../../services/lineage/contract.ts';
import { forgetOld } from '../../../services/lineage/forget-old.ts';
import { createRunLog } from '../../../services/lineage/runs.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../helpers/seeds.ts';
import { type LineageUnderTest, startLineage } from './lineage-under-test.ts';

let jobs: LineageUnderTest;
beforeAll(async () => {
  jobs = await startLineage();
});
afterAll(() => jobs?.stop());

const remove = (path: string) => jobs.pangu.rm(path, { recursive: true });

test.each([
  ['publish.made', false],
  ['publish.committing', false],
  ['publish.committed', true],
])('the records agree with the data when a master dies at %s', async (point, isCommitted) => {
  const [job, bucket] = [`t${newId()}`, await jobs.newBucket()];
  const [input, outputs] = [`/in/${job}`, [`/out/${job}`, `oss://${bucket}/out`, job]];
  await jobs.write(input);
  await jobs.run(job, [input], outputs, 1);
  await jobs.write(input);
  const request = await jobs.prepare(job, [input], outputs, 2);
  const { stopped } = await jobs.cluster.processes.get('master')!.stopAt(point);
  const publishing = jobs.publish(request);
  await stopped;
  await jobs.cluster.killMaster();
  expect(await jobs.states(job)).toEqual(Array(3).fill(isCommitted ? 'fresh' : `stale: ${input} changed`));
  await jobs.cluster.startMaster();
  await publishing;
  expect(await jobs.states(job)).toEqual(Array(3).fill('fresh'));
  expect([await jobs.filesIn(outputs[0]!), await jobs.objectsIn(bucket), await jobs.linesOf(`from ${job}`)].join()).toBe(
    'part-00000: 2,out/part-00000: 2,2',
  );

  // A worker that has died before it reported the result leaves a retry, which must not undo a later run.
  await jobs.run(job, [input], outputs, 3, { workflowId: 'later' });
  await jobs.publish(request);
  expect((await jobs.service.recordsOfJob({ job })).records).toMatchObject(Array(3).fill({ workflowId: 'later', freshness: 'fresh' }));
});

test('a record has the mode and the key of its write, also if the load is left out', async () => {
  const outputs = ['/modes', 'modes_a', { location: 'modes_b', key: ['n'] }, { location: 'modes_c', append: true as const }];
  for (const _ of ['loaded', 'left out']) {
    await jobs.run('modes', [], outputs, 1);
    const { records } = await jobs.service.recordsOfJob({ job: 'modes' });
    expect(records.map(({ mode, key }) => [mode, key])).toEqual([
      ['replace', undefined],
      ['replace', undefined],
      ['merge', ['n']],
      ['append', undefined],
    ]);
  }
});

test('freshness and readers are those of a model, in a random graph with random changes', async () => {
  interface Node {
    output: Output;
    inputs: Node[];
    value: number;
    version: string;
    /** The versions of the inputs at the last run. */
    read: string;
    isEdited: boolean;
  }
  const random = seededRandom(RUN_SEED);
  const bucket = await jobs.newBucket();
  const kinds = (i: number): Output[] => [
    { location: `/model/out/${i}` },
    { location: `oss://${bucket}/${i}` },
    { location: 'model', partition: { part: `p${i}` } },
    { location: `model_${i}` },
  ];
  const nodes: Node[] = [];
  const jobOf = (node: Node): string => `model-${nodes.indexOf(node)}`;
  const isTable = ({ output }: Node): boolean => output.location.startsWith('model');
  const inputVersions = (node: Node): string => node.inputs.map(({ version }) => version).join();
  const isStale = (node: Node): boolean =>
    node.isEdited || node.read !== inputVersions(node) || node.inputs.some((each) => !each.isEdited && isStale(each));
  const edit = async (node: Node): Promise<void> => {
    const { location, partition } = node.output;
    const runId = newId();
    if (isTable(node)) await jobs.ask(`update ${location} set n = n + 7 ${partition ? `where part = '${partition.part}'` : ''}`);
    else if (location.startsWith('/')) await jobs.write(`${location}/part-0000${random.int(2)}`);
    else await jobs.publish({ runId, publications: [await jobs.output(runId, location, ['edited'], { overwrite: true })] });
    Object.assign(node, { version: newId(), isEdited: node.inputs.length > 0 });
  };
  const run = async (node: Node): Promise<void> => {
    const value = random.int(4) === 0 ? 1 - node.value : node.value;
    const inputs = node.inputs.map((each) => (isTable(each) ? each.output : each.output.location + ['', '/*', '/**'][random.int(3)]));
    await jobs.run(jobOf(node), inputs, [node.output], value);
    const version = !isTable(node) ? String(value) : value === node.value && !node.isEdited ? node.version : newId();
    Object.assign(node, { value, version, read: inputVersions(node), isEdited: false });
  };
  for (let i = 0; i < 12; i++) {
    const inputs = i < 2 ? [] : [nodes[random.int(i)]!, nodes[i - 1 - random.int(2)]!];
    nodes.push({ output: kinds(i)[i < 2 ? i : i % 4]!, inputs, value: 0, version: '', read: '', isEdited: false });
    await (i < 2 ? edit : run)(nodes[i]!);
  }
  const made = nodes.slice(2);
  for (let step = 0; step < seeds(80, 30); step++) {
    const any = made[random.int(made.length)]!;
    if (random.int(6) === 0) await edit(nodes[random.int(nodes.length)]!);
    else await run(random.int(4) === 0 ? any : (made.find(isStale) ?? any));
    const found = await Promise.all(made.map(async (node) => (await jobs.states(jobOf(node)))[0]!.split(':')[0]));
    expect(found, `step ${step}`).toEqual(made.map((node) => (isStale(node) ? 'stale' : 'fresh')));
  }
  const { readers } = await jobs.service.readersOf({ outputs: nodes.map(({ output }) => output) });
  for (const [i, node] of nodes.entries()) {
    const expected = nodes
      .filter(({ inputs }) => inputs.includes(node))
      .map(jobOf)
      .sort();
    expect(readers[i]!.map(({ job }) => job).sort()).toEqual(expected);
    expect((await jobs.service.describe(node.output)).downstream.map(({ job }) => job).sort()).toEqual(expected);
  }
});

test("patterns match what Pangu's client finds, and the index of partitions selects what a scan does", async () => {
  const random = seededRandom(RUN_SEED);
  const pick = <T>(...all: T[]): T => all[random.int(all.length)]!;
  const some = <T>(make: () => T): T[] => Array.from({ length: 1 + random.int(3) }, make);
  const paths = ['x.csv', 'a/x.csv', 'a/y', 'a/b/x.csv', 'b/a/y', 'ab/b/b/y'].map((name) => `/glob/${name}`);
  await Promise.all(paths.map(jobs.write));
  const value = () => pick('1', '02', '3', 'x');
  const files = Array.from({ length: 20 }, (_, i) => ({
    path: `${i}`,
    size: 0,
    partition: [pick(value(), value(), null), pick(value(), null)],
  }));
  const table = {
    files,
    partitionedBy: ['a', 'b'],
    columns: [
      { name: 'a', type: 'INTEGER' },
      { name: 'b', type: 'VARCHAR' },
    ],
  };
  const condition = (): ColumnCondition => ({
    column: pick('a', 'B', 'c'),
    operator: pick('in', '<'),
    values: some(() => ({ kind: 'text', text: value() })),
  });
  for (let i = 0; i < 150; i++) {
    const pattern = `/glob/${[...some(() => pick('a', '*', '**', '{a,b}', 'a?')).slice(1), pick('*', '**', '*.csv', 'y')].join('/')}`;
    const found = (await jobs.pangu.glob(pattern)).map(({ path }) => path);
    expect(paths.filter(lineageStorage.pathMatcher({ pattern })).sort(), pattern).toEqual(found);
    const source = { sqlTable: 't', filters: some(() => some(condition)), partition: pick(undefined, { a: '2' }) };
    expect(new Set(fileSelector(table)(source))).toEqual(new Set(selectFiles(table, source)));
  }
});

test('a table is left alone only while it is intact', async () => {
  const stored = async () => (await jobs.store.read(['kept']))[0]!;
  await jobs.run('kept', [], ['kept'], 1);
  const before = await stored();
  await jobs.run('kept', [], ['kept'], 1, { workflowId: 'again' });
  expect(await stored()).toEqual(before);
  expect((await jobs.service.recordsOfJob({ job: 'kept' })).records).toMatchObject([{ workflowId: 'again' }]);

  await remove(before.files[0]!.path);
  await jobs.run('kept', [], ['kept'], 1);
  expect(await jobs.linesOf('from kept')).toEqual(['1']);

  await expect(jobs.run('kept', [], ['kept', 'kept'], 1)).rejects.toMatchObject({ type: 'OutputChanged' });
  const request = await jobs.prepare('kept', [], ['kept', '/out/kept'], 1);
  await jobs.ask('insert into kept values (2)');
  await expect(jobs.publish(request)).rejects.toMatchObject({ type: 'OutputChanged' });
  expect(await jobs.filesIn('/out/kept')).toEqual([]);
});

test('rows that a load with new columns has replaced are loaded again', async () => {
  const part = { location: 'widened', partition: { day: 'a' } };
  await jobs.run('part', [], [part], 1);
  const request = await jobs.prepare('whole', [], ['other'], 2);
  request.tables = [await jobs.load(request.runId, { table: 'widened', addsColumns: true }, "select 2 as n, 'a' as day, 3 as m")];
  await jobs.publish(request);
  await jobs.run('part', [], [part], 1);
  expect(await jobs.linesOf('select n from widened')).toEqual(['1']);
});

test('a partition without rows makes its readers stale', async () => {
  const day = { location: 'empty', partition: { day: '2026-03-14' } };
  await jobs.write('/in/empty');
  await jobs.run('empty', ['/in/empty'], [day], -1);
  await jobs.run('reads-empty', [day], ['/out/empty'], 1);
  await jobs.write('/in/empty');
  expect(await jobs.states('reads-empty')).toEqual(['stale: empty (day = 2026-03-14) is stale']);
});

test.each([
  ['flat', { day: '2026-03-14' }, undefined],
  ['divided', undefined, { day: '2026-03-14' }],
  ['alike', { day: '2026-03-14' }, { day: '2026-03-15' }],
])("a table that another job has made anew, %s, has none of the dropped one's records", async (location, before, after) => {
  const [input, former] = [`/in/${location}`, `former-${location}`];
  await jobs.write(input);
  await jobs.run(former, [input], [{ location, ...(before && { partition: before }) }], 1);
  await jobs.ask(`drop table ${location}`);
  await jobs.run(location, [input], [{ location, ...(after && { partition: after }) }], 1);
  const fresh = [{ job: location, freshness: 'fresh' }];
  expect((await jobs.service.describe({ location })).records).toMatchObject(fresh);
  expect((await jobs.service.describe({ location: input })).downstream).toMatchObject(fresh);
  expect((await jobs.service.tableStates({ tables: [location] })).records).toMatchObject(fresh);
  expect(await jobs.states(former)).toEqual([expect.stringMatching(/^stale/)]);
});

test.each(['/out/own', 'own'])('a job that replaces its input %s is stale only for other changes', async (location) => {
  const job = newId();
  await jobs.write('/in/own');
  await jobs.run(job, [], [location], 1);
  await jobs.run(job, [location, '/in/own'], [location], 2);
  expect(await jobs.states(job)).toEqual([`unknown: the job writes to its own input ${location}`]);
  await remove('/in/own');
  expect((await jobs.states(job))[0]).toMatch(/^stale: \/in\/own is gone/);
});

test('a caller learns no names that it may not read', async () => {
  await jobs.write('/secret/in');
  await jobs.run('secret', ['/secret/in'], ['secret_table'], 1);
  await jobs.run('open', ['secret_table', '/secret/in'], ['/open'], 1);
  await jobs.run('secret', ['/open'], ['/secret/out'], 1);
  await jobs.write('/secret/in');
  const service = jobs.serviceFor(/^pangu:\/\/local\/open/);
  const lineage = await service.describe({ location: '/open' });
  expect(lineage).toMatchObject({ records: [{ freshness: 'stale' }], withheld: 2 });
  expect(JSON.stringify(lineage)).not.toContain('secret');
  expect(await service.recordsOfJob({ job: 'secret' })).toEqual({ records: [], withheld: 2 });
  expect(await service.readersOf({ outputs: [{ location: '/open' }, { location: 'secret_table' }] })).toEqual({
    readers: [[], []],
    withheld: 2,
  });
  await expect(service.describe({ location: 'secret_table' })).rejects.toMatchObject({ code: 'PermissionDenied' });
});

test('the examples of failed checks need the rights on all that their run reads and writes', async () => {
  const [log, request] = [createRunLog(jobs.db), { runId: newId(), task: 'rows.checks' }];
  const run = { runId: request.runId, workflowId: 'checked', job: 'checked', quotaGroup: 'sales', keptDirectory: '/kept', reused: [] };
  await log.begin({ ...run, reads: ['/source'], writes: ['staff.people'] });
  await log.keepExamples(request.runId, request.task, ['a row']);
  const examplesWithout = async (word: string) => (await jobs.serviceFor(new RegExp(`^(?!.*${word})`)).checkExamples(request)).examples;
  expect(await Promise.all(['other', 'source', 'staff', 'sales'].map(examplesWithout))).toEqual([['a row'], [], [], []]);
});

test('odd names are recorded as they are, and wrong targets are refused', async () => {
  const long = `/odd/${Array.from({ length: 140 }, () => newId())
    .join('/')
    .slice(0, 3_500)}x`;
  const partition = { location: 'odd', partition: { key: `a, b = "c') --` } };
  const outputs = ["/odd/it's 100% 飞天", long, `oss://${await jobs.newBucket()}/a b/_c`]
    .map((location): Output => ({ location }))
    .concat(partition);
  await jobs.run('odd', [], outputs, 1, { parameters: { text: 'a\0\ud800' } });
  await jobs.run('reads-odd', outputs, ['/out/odd'], 1);
  for (const output of outputs)
    expect(await jobs.service.describe(output)).toMatchObject({ records: [{ output }], downstream: [{ freshness: 'fresh' }] });
  const wrong = ['a/b', '/a/../b', '/missing', 'missing', 'pangu://other/odd', 'oss://', 'oss://none/a'].map(
    (location): Output => ({ location }),
  );
  for (const target of [...wrong, { ...partition, location: '/odd' }, { location: 'odd', partition: { day: '1' } }])
    await expect(jobs.service.describe(target), target.location).rejects.toMatchObject({ code: 'InvalidTarget' });
});

test('the steps of a pipeline count after their tables have expired, but not after a run has left them out', async () => {
  const [dropped, step] = ['/.pipelines/g/id/dropped', '/.pipelines/g/id/step'];
  await jobs.write('/in/steps');
  await jobs.run('steps', ['/in/steps'], [dropped], 1, { parentRunId: 'first' });
  await jobs.run('steps', ['/in/steps'], [step], 1, { parentRunId: 'second' });
  await jobs.run('steps', [step], ['/out/steps'], 1, { parentRunId: 'second' });
  await jobs.run('removed', [], ['/out/removed'], 1);
  await Promise.all(['/.pipelines', '/out/removed'].map(remove));
  expect(await jobs.states('steps')).toEqual(['fresh', 'fresh']);
  await forgetOld(jobs.db, lineageStorage);
  expect(await jobs.states('removed')).toEqual(['stale: /out/removed was removed']);

  await jobs.db.execute(sql`update lineage.records set published_at = published_at - interval '401 days'`);
  await forgetOld(jobs.db, lineageStorage);
  expect(await jobs.states('removed')).toEqual([]);
  expect(await rows(jobs.db, sql`select version from lineage.file_lists except select file_list from lineage.inputs`)).toHaveLength(0);
  await jobs.write('/in/steps');
  expect(await jobs.states('steps')).toEqual(['stale: /in/steps changed', `stale: ${step} is stale`]);
});

test('one changed file among 10,000 is named, and the list is in no payload', async () => {
  await jobs.write('/many/first');
  await jobs.db.execute(
    sql`insert into pangu.inodes (id, parent, name, type, state, owner)
      select md5(i::text), ${(await jobs.pangu.stat('/many')).id}, i::text, 'file', 'closed', '' from generate_series(2, 10000) i`,
  );
  const request = await jobs.prepare('many', ['/many/*'], ['/out/many'], 1);
  expect(JSON.stringify(request).length).toBeLessThan(1_000);
  await jobs.publish(request);
  await jobs.write('/many/first');
  expect(await jobs.states('many')).toEqual(['stale: /many/first changed']);
});
