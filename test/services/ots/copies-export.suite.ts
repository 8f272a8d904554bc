import { hash, randomBytes } from 'node:crypto';
import { gunzipSync } from 'node:zlib';
import { sql } from 'drizzle-orm';
import { beforeEach, expect, test } from 'vitest';
import { rows } from '../../../services/base/database.ts';
import { KuafuError } from '../../../services/kuafu/contract.ts';
import type { ExportState } from '../../../services/ots/core/copies/export.ts';
import { answerCall } from '../../../services/ots/ops/calls.ts';
import { SNAPSHOTS_MAX } from '../../../services/ots/store/snapshots.ts';
import { findTask, updateTask } from '../../../services/ots/store/tasks.ts';
import { stagingDirectoryOf } from '../../../services/ots/work/export.ts';
import { IDLE_MS_MAX } from '../../../services/ots/work/export-snapshot.ts';
import { BUCKET, type Copies, type Row } from './copies-under-test.ts';

const accounts = (count: number): Row[] => Array.from({ length: count }, (_, i) => ({ id: { S: `a${i}` }, amount: { N: '100' } }));
const linesOf = (text: Buffer) =>
  String(text)
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line));
const HOLDERS = sql`from pg_stat_activity where state = 'idle in transaction' and query ~ 'pg_export_snapshot|^select 1$'`;

export function exportSuite(get: () => Copies): void {
  let c: Copies;
  const holders = async (): Promise<number> => (await rows(c.oss.db, sql`select pid ${HOLDERS}`)).length;
  const untilReleased = () => expect.poll(holders, { timeout: 10_000 }).toBe(0);
  beforeEach(() => {
    c = get();
  });

  /** Reads it as other programs do, through its manifests. */
  async function exported(describe: () => Promise<{ ExportManifest?: string | undefined }>): Promise<Row[]> {
    const summary = JSON.parse(String(await c.get((await describe()).ExportManifest!)));
    const items: Row[] = [];
    for (const { dataFileS3Key, md5Checksum, itemCount } of linesOf(await c.get(summary.manifestFilesS3Key))) {
      const packed = await c.get(dataFileS3Key);
      const lines = linesOf(gunzipSync(packed));
      expect([hash('md5', packed, 'base64'), lines.length]).toEqual([md5Checksum, itemCount]);
      items.push(...lines.map(({ Item }) => Item));
    }
    expect(items).toHaveLength(summary.itemCount);
    return items;
  }
  const setAll = (name: string, count: number, N: string) =>
    Promise.all(accounts(count).map((item) => c.client.putItem({ TableName: name, Item: { ...item, amount: { N } } })));
  const amountsOf = (items: Row[]): string[] => items.map(({ amount }) => amount!.N!);

  test('and its import give back odd items unchanged', async () => {
    const call = (action: string, request: string) =>
      answerCall({ ...c.front, action, caller: { name: 'test', may: () => true } }, request);
    const large = Array.from({ length: 6 }, (_, i) => ({ id: { S: `l${i}` }, b: { B: randomBytes(409_595) } }));
    await c.fill('odd', [
      ...large,
      { id: { S: '\0\n\r\u2028"😀' }, text: { S: '\0'.repeat(409_000) }, empty: { S: '' } },
      { id: { S: 'numbers' }, n: { NS: ['9'.repeat(38), '1e-130', '-9.9e125', '9007199254740993'] } },
      { id: { S: 'nested' }, m: { M: { l: { L: [{ NULL: true }, { BOOL: false }, { M: {} }, { BS: [Buffer.alloc(0)] }] } } } },
    ]);
    await call('PutItem', '{"TableName":"odd","Item":{"id":{"S":"p"},"__proto__":{"M":{"__proto__":{"N":"1"}}}}}');
    const { task, describe } = await c.startExport('odd', 'odd/');
    while (!(await c.step('export', task, 3)).done);
    expect(await describe()).toMatchObject({ ExportStatus: 'COMPLETED', ItemCount: 10 });
    expect(await exported(describe)).toHaveLength(10);
    expect((await c.keys(`odd/AWSDynamoDB/${task}/data/`)).length).toBeGreaterThan(1);
    await expect(c.oss.cluster.pangu.stat(stagingDirectoryOf(task))).rejects.toMatchObject({ code: 'ENOENT' });

    expect(await c.work('import', await c.startImport('odd-copy', 'odd/'))).toMatchObject({ objects: 10 });
    const stored = async (name: string) =>
      hash(
        'md5',
        JSON.stringify(
          await rows(
            c.oss.db,
            sql`select key, item, bytes from ots.items where table_id = (select id from ots.tables where name = ${name}) order by key`,
          ),
        ),
      );
    expect(await stored('odd-copy')).toBe(await stored('odd'));
    expect(await call('GetItem', '{"TableName":"odd-copy","Key":{"id":{"S":"p"}}}')).toContain('"__proto__":{"M":{"__proto__"');
  });

  test('of an empty table can be imported', async () => {
    await c.fill('empty', []);
    await c.work('export', await c.startExport('empty'));
    expect((await c.work('import', await c.startImport('empty-copy', 'empty/'))).message).toBe('empty-copy has 0 items from 1 file');
  });

  test('shows a snapshot from the time of the call while transactions move amounts, with steps that run twice on two frontends', async () => {
    await c.fill('bank', accounts(60));
    const change = (i: number, N: string) => ({
      Update: {
        TableName: 'bank',
        Key: { id: { S: `a${i % 60}` } },
        UpdateExpression: 'ADD amount :n',
        ExpressionAttributeValues: { ':n': { N } },
      },
    });
    let moves = 0;
    const move = () => c.client.transactWriteItems({ TransactItems: [change(++moves, `-${moves}`), change(moves + 29, `${moves}`)] });
    await move();
    const before = await c.scan('bank');
    const other = await c.anotherFront();
    const { task, describe } = await c.startExport('bank');
    let [cursor, counted, isDone]: [string | undefined, number, boolean] = [undefined, 0, false];
    while (!isDone) {
      if ((await c.keys('bank/')).length > 0) expect(await c.keys('bank/')).toHaveLength(3);
      const steps = [c.front, other.front].map((front) => c.step('export', task, 7, { front, cursor }));
      const [[step]] = await Promise.all([Promise.all(steps), move(), move(), move()]);
      [cursor, counted, isDone] = [step!.cursor, counted + step!.objects, step!.done];
    }
    await other.close();
    const items = await exported(describe);
    expect(amountsOf(items).reduce((sum, each) => sum + Number(each), 0)).toBe(6_000);
    expect(items).toEqual(before);
    expect(await c.scan('bank')).not.toEqual(before);
    expect(counted).toBe(60);
    expect(await c.keys('bank/')).toHaveLength(3);
    await untilReleased();
  });

  test('begins again if the connection that holds its snapshot is cut, and says so', async () => {
    await c.fill('cut', accounts(20));
    const { task, describe } = await c.startExport('cut');
    const { cursor } = await c.step('export', task, 10);
    await expect.poll(async () => (await rows(c.oss.db, sql`select pg_terminate_backend(pid, 5000) ${HOLDERS}`)).length).toBe(1);
    await setAll('cut', 20, '7');
    expect(await c.step('export', task, 10, { cursor })).toMatchObject({ objects: -10 });
    expect(await c.work('export', { task })).toMatchObject({ objects: 20, message: expect.stringContaining('later than the request') });
    expect(amountsOf(await exported(describe))).toEqual(Array(20).fill('7'));
  });

  test('does not take another snapshot for its own because it has the same id, as after a restart of Postgres', async () => {
    await c.fill('reused', accounts(20));
    const first = await c.startExport('reused');
    await c.step('export', first.task, 10);
    await setAll('reused', 20, '7');
    const second = await c.startExport('reused');
    const [own, other] = await Promise.all(
      [first, second].map(async ({ task }) => (await findTask<ExportState>(c.oss.db, 'export', task))!.state),
    );
    await updateTask(c.oss.db, first.task, { state: { ...own, snapshot: { ...own!.snapshot, id: other!.snapshot!.id } } });
    for (const each of [first, second]) await c.work('export', each);
    expect(amountsOf(await exported(first.describe))).toEqual(Array(20).fill('7'));
  });

  test('that nobody continues releases its snapshot, and fails if the table is gone by then', async () => {
    await untilReleased();
    await c.fill('idle', accounts(3));
    let aheadMs = 0;
    const other = await c.anotherFront({ nowMs: () => Date.now() + aheadMs });
    const started = await c.startExport('idle', 'idle', other.client);
    await expect.poll(holders).toBe(1);
    aheadMs = IDLE_MS_MAX;
    await untilReleased();
    await other.close();
    await c.client.deleteTable({ TableName: 'idle' });
    await expect(c.work('export', started)).rejects.toThrow('WorkFailed: the table idle was deleted');
  });

  test('waits if the frontend holds too many snapshots; a cancelled one leaves nothing', async () => {
    await c.fill('many', accounts(5));
    const running = [];
    for (let i = 0; i < SNAPSHOTS_MAX; i++) running.push(await c.startExport('many'));
    const last = await c.startExport('many', 'last');
    expect(await c.step('export', last.task, 1)).toMatchObject({ obstacle: 'waiting for other exports to end' });
    const { task, describe } = running[0]!;
    await c.step('export', task, 2);
    await c.oss.cluster.pangu.stat(stagingDirectoryOf(task));
    for (const each of running) await c.abandon('export', each.task, true);
    await untilReleased();
    expect(await describe()).toMatchObject({ ExportStatus: 'FAILED', FailureCode: 'Cancelled' });
    await expect(c.work('export', { task })).rejects.toThrow('the export was cancelled');
    await expect(c.oss.cluster.pangu.stat(stagingDirectoryOf(task))).rejects.toMatchObject({ code: 'ENOENT' });
    expect(await c.keys('many/')).toEqual([]);
    expect(await c.work('export', last)).toMatchObject({ objects: 5 });
  });

  test('is complete if the answer of object storage was lost, and fails if the bucket is gone', async () => {
    await c.fill('lost', accounts(3));
    const publish: typeof c.objects.publish = async (request) => {
      await c.objects.publish(request);
      throw new KuafuError('Unavailable', 'the connection broke');
    };
    const front = { ...c.front, kuafu: { service: () => ({ publish }) } as never };
    const { task, describe } = await c.startExport('lost');
    await c.step('export', task, 10);
    expect((await c.step('export', task, 10, { front })).obstacle).toContain('the connection broke');
    await c.work('export', { task });
    expect(await exported(describe)).toHaveLength(3);

    await c.oss.store.createBucket({ name: `${BUCKET}-2`, owner: 'test', settings: {} });
    const { ExportDescription } = await c.client.exportTableToPointInTime({
      TableArn: (await describe()).TableArn,
      S3Bucket: `${BUCKET}-2`,
    });
    await c.oss.store.removeBucket(`${BUCKET}-2`);
    await expect(c.work('export', { task: ExportDescription!.ExportArn!.split('/').at(-1)! })).rejects.toMatchObject({
      code: 'WorkFailed',
    });
  });
}
