import { sql } from 'drizzle-orm';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { assertHoldsOnlyParts, type PublishRequest } from '../../../../activities/fuxi/publish/publish-job.ts';
import type { FuxiServices } from '../../../../activities/fuxi/services.ts';
import { newId } from '../../../../services/base/ids.ts';
import { attemptPath, jobDirectory, taskDirectory } from '../../../../services/fuxi/contract.ts';
import { filesHandlers } from '../../../../services/oss/files/handlers.ts';
import { type PublishingUnderTest, startPublishing } from '../publishing-under-test.ts';

let jobs: PublishingUnderTest;
beforeAll(async () => {
  jobs = await startPublishing({ processes: ['pangu-master'] });
});
afterAll(() => jobs?.stop());

/** A job with a directory, objects and a table. `visible` lists what has appeared of them. */
async function threeOutputs() {
  const [runId, bucket, table] = [newId(), await jobs.newBucket(), `t${newId()}`];
  await jobs.ask(`create table ${table} (n integer)`);
  const request: PublishRequest = {
    runId,
    publications: [await jobs.output(runId, `/out/${runId}`, ['file']), await jobs.output(runId, `oss://${bucket}/out`, ['object', ''])],
    tables: [await jobs.load(runId, { table }, 'select 1 as n')],
  };
  const visible = async () => [
    ...(await jobs.filesIn(`/out/${runId}`)),
    ...(await jobs.objectsIn(bucket)),
    ...(await jobs.linesOf(`from ${table}`)),
  ];
  return { runId, bucket, table, request, visible };
}
const ALL = ['part-00000: file', 'out/part-00000: object', 'out/part-00001: ', '1'];

test.each([
  ['publish.committing', []],
  ['publish.committed', ALL],
])('a master that dies at %s leaves all outputs or none, and a retry publishes each once', async (point, atDeath) => {
  const { bucket, table, request, visible } = await threeOutputs();
  const { stopped } = await jobs.cluster.processes.get('master')!.stopAt(point);
  const publishing = jobs.publish(request);
  await stopped;
  const [objects, [stored]] = [await jobs.objects.list(bucket, { max: 9 }), await jobs.store.read([table])];
  expect([objects.objects.length, stored!.files.length]).toEqual(atDeath.length > 0 ? [2, 1] : [0, 0]);
  await jobs.cluster.killMaster();
  await jobs.cluster.startMaster();
  await publishing;
  expect(await visible()).toEqual(ALL);
  expect((await jobs.store.read([table]))[0]!.version).toBe(2);
});

test('when one output is refused, none appears and the private files stay', async () => {
  const { runId, bucket, table, request, visible } = await threeOutputs();
  const privateFiles = async () => (await jobs.pangu.glob(`${jobDirectory(runId)}/**`)).map(({ path }) => path);
  const before = await privateFiles();
  const expectRefusal = async (type: string, message: string) => {
    await expect(jobs.publish(request)).rejects.toMatchObject({ type, nonRetryable: true, message: expect.stringContaining(message) });
    expect(await visible()).toEqual([]);
    expect(await privateFiles()).toEqual(before);
  };
  await jobs.pangu.mkdir(`/out/${runId}`, { recursive: true });
  await expectRefusal('OutputExists', 'exists');
  await jobs.pangu.rm(`/out/${runId}`);
  await jobs.objects.changeBucket(bucket, { bytesMax: 1 });
  await expectRefusal('StorageFailed', 'publishing: The bucket may have 1 bytes');
  await jobs.objects.changeBucket(bucket, { bytesMax: null });
  await jobs.ask(`alter table ${table} rename n to m`);
  await expectRefusal('InvalidJob', 'has no column n');
  await jobs.ask(`alter table ${table} rename m to n`);
  await jobs.publish(request);
  expect(await visible()).toEqual(ALL);
});

test('a repeated call does not undo a later load, also after the cleanup', async () => {
  const { runId, table, request } = await threeOutputs();
  await jobs.publish(request);
  await jobs.runJob({ table }, 'select 2 as n');
  await jobs.publish(request);
  await jobs.pangu.rm(jobDirectory(runId), { recursive: true });
  await jobs.publish(request);
  expect(await jobs.linesOf(`from ${table}`)).toEqual(['2']);
});

test('a publication of objects that an older worker has begun is completed, and not repeated', async () => {
  const { runId, bucket, request, visible } = await threeOutputs();
  const from = attemptPath(taskDirectory(runId, request.publications[1]!.task), 0, 1);
  const files = [
    { from, name: 'part-00000' },
    { from: '/missing', name: 'part-00001' },
  ];
  const publishAsBefore = () =>
    jobs.objects.publish({ id: `${runId} oss://${bucket}/out`, bucket, prefix: 'out/', overwrite: false, files });
  await expect(publishAsBefore()).rejects.toThrow('ENOENT');
  await expect.poll(() => jobs.pangu.glob(from)).toEqual([]);
  await jobs.publish(request);
  await publishAsBefore();
  expect(await visible()).toEqual(ALL);
});

test.each(['directory', 'prefix'])('a %s of parts is replaced, but not one with other files', async (kind) => {
  const bucket = await jobs.newBucket();
  const to = kind === 'prefix' ? `oss://${bucket}/out` : `/parts/${bucket}`;
  const found = async () => (kind === 'prefix' ? (await jobs.objectsIn(bucket)).map((line) => line.slice(4)) : jobs.filesIn(to));
  const listers = { pangu: jobs.pangu, ossFiles: filesHandlers({ store: jobs.objects }) as unknown as FuxiServices['ossFiles'] };
  const run = async (texts: (string | undefined)[], ending: string) => {
    const runId = newId();
    await jobs.publish({ runId, publications: [await jobs.output(runId, to, texts, { overwrite: 'parts', ending })] });
  };
  await assertHoldsOnlyParts(listers, to, '.csv');
  await run(['a', 'b'], '');
  await run([undefined, 'c'], '.csv');
  await assertHoldsOnlyParts(listers, to, '.csv');
  const refusal = { type: 'OutputExists', message: expect.stringContaining('part-00001.csv') };
  await expect(assertHoldsOnlyParts(listers, to, '.json')).rejects.toMatchObject(refusal);
  await expect(run(['d'], '.json')).rejects.toMatchObject(refusal);
  expect(await found()).toEqual(['part-00001.csv: c']);
  await run([undefined], '.csv');
  expect(await found()).toEqual([]);
});

test('a file or a directory with a subdirectory is not taken for parts', async () => {
  await jobs.pangu.writeFile('/mine/part-00000/part-00000', 'mine', { parents: true });
  for (const to of ['/mine', '/mine/part-00000/part-00000']) {
    await expect(assertHoldsOnlyParts(jobs as never, to)).rejects.toMatchObject({ type: 'OutputExists' });
    const publications = [await jobs.output('mine', to, ['a'], { overwrite: 'parts', useTrash: true })];
    await expect(jobs.publish({ runId: 'mine', publications })).rejects.toMatchObject({ type: 'OutputExists' });
  }
  expect(await jobs.filesIn('/mine/part-00000')).toEqual(['part-00000: mine']);
});

test('many objects are published in time, although Postgres has cached its plans while the tables were small', async () => {
  const [bucket, instances] = [await jobs.newBucket(), 20_000];
  for (let i = 0; i < 25; i++)
    await jobs.publish({ runId: `small-${i}`, publications: [await jobs.output(`small-${i}`, `oss://${bucket}/${i}`, ['a'])] });
  await jobs.pangu.mkdir(taskDirectory('many', 'task'), { recursive: true });
  const { id } = await jobs.pangu.stat(taskDirectory('many', 'task'));
  await jobs.db.execute(
    sql`insert into pangu.inodes (id, parent, name, type, state, owner)
      select 'many' || i, ${id}, lpad(i::text, 5, '0') || '.1', 'file', 'closed', '' from generate_series(0, ${instances - 1}::int) i`,
  );
  const winners = { instances, first: 1, exceptions: {} };
  await jobs.publish({ runId: 'many', publications: [{ task: 'task', directory: `oss://${bucket}/many`, overwrite: false, winners }] });
  expect((await jobs.objects.list(bucket, { prefix: 'many/part-1999', max: 100 })).objects).toHaveLength(10);
}, 30_000);
