/** Jobs of a member that read a bucket outside the cluster, under the sandbox's firewall. */
import { spawnSync } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { commandIdentity } from '../../../infra/connect/identity.ts';
import { newId } from '../../../services/base/ids.ts';
import { outsideObjectsClient } from '../../../services/connections/client.ts';
import { lineageClient } from '../../../services/lineage/client.ts';
import { describeReason } from '../../../services/lineage/core/describe-reason.ts';
import { secretsClient } from '../../../services/secrets/client.ts';
import { failureOf, outputLines, progressOf } from '../../helpers/cluster.ts';
import { eventually } from '../../helpers/eventually.ts';
import { type HttpRelay, startHttpRelay } from '../../helpers/http-relay.ts';
import { lacksSeaweedFs, S3_SECRET, type SeaweedFs, startSeaweedFs } from '../../helpers/seaweedfs.ts';
import { openSecureCluster, type SecureCluster } from '../../helpers/secure-cluster.ts';
import { lacksFirewall } from '../../services/sandbox/connect-as.ts';

describe.skipIf(lacksSeaweedFs() || lacksFirewall())('a job that reads a bucket', { timeout: 240_000 }, () => {
  let weed: SeaweedFs;
  let relay: HttpRelay;
  let closed: HttpRelay;
  let secure: SecureCluster;

  const connect = (name: string, url: string) => secretsClient(secure.kuafu, 'local').setConnection({ group: 'sales', name, url });
  const lake = (path: string, connection = 'lake') => ({ connection, path });
  const jobOf = (name: string, task: object, more = {}) => ({
    name,
    quotaGroup: 'sales',
    tasks: { t: { output: `/teams/sales/${name}`, ...task } },
    ...more,
  });
  const cat = (name: string, input: object) => jobOf(name, { input, run: { command: ['cat'] }, retry: { maxAttempts: 1 } });
  const submit = (job: object) =>
    secure.ann.temporal.workflow.start('fuxiJob', { taskQueue: 'feitian', workflowId: newId('job'), args: [job] });
  const lines = (name: string) => outputLines(secure.pangu, `/teams/sales/${name}`);
  const csv = (name: string) => ({ path: `/teams/sales/${name}`, format: 'csv' });

  /** @returns the objects that it has read */
  async function run(job: object): Promise<string[]> {
    const read = new Set<string>();
    relay.intercept = ({ url, headers }) => headers.range && read.add(url!.replace('/lake/', ''));
    const handle = await submit(job);
    await handle.result();
    return [...read].sort();
  }

  async function apply(job: object): Promise<void> {
    const file = join(secure.dir, 'job.json');
    await writeFile(file, JSON.stringify(job));
    await feitianJob('apply', file);
  }

  async function feitianJob(...args: string[]): Promise<void> {
    const { code, stderr } = await secure.ann.feitian('job', ...args);
    expect(code, stderr).toBe(0);
  }

  beforeAll(async () => {
    weed = await startSeaweedFs();
    [relay, closed] = [await startHttpRelay(weed.endpoint), await startHttpRelay(weed.endpoint)];
    vi.stubEnv('FEITIAN_CLOSED_ADDRESSES', new URL(closed.endpoint).host);
    secure = await openSecureCluster({ nodes: 2, together: false, memoryMiBPerNode: 4_096 });
    await connect('lake', weed.url(relay));
  }, 300_000);

  afterEach(() => {
    relay.intercept = () => {};
  });

  afterAll(async () => {
    vi.unstubAllEnvs();
    await secure?.stop();
    for (const each of [relay, closed]) each?.[Symbol.dispose]();
    await weed?.stop();
  }, 120_000);

  test('queries Parquet and CSV, and skips until an object changes', async () => {
    await run(
      jobOf('made', {
        run: { sql: 'select range % 2 as page from range(1001)' },
        output: { path: '/teams/sales/made', format: 'parquet' },
      }),
    );
    for await (const { path } of secure.pangu.readdir('/teams/sales/made'))
      await weed.put('clicks/a.parquet', await secure.pangu.readFile(path));
    await weed.put('pages.csv', 'page,title\n0,home\n1,shop\n');
    const job = jobOf('clicks', {
      input: lake('clicks/*.parquet'),
      inputs: { pages: lake('pages.csv') },
      run: { sql: 'select title, count(*) as n from input join pages using (page) group by all' },
      output: csv('clicks'),
    });
    await run(job);
    expect(await lines('clicks')).toEqual(['home,501', 'shop,500', 'title,n']);
    await weed.put('pages.csv', 'page,title\n0,home\n1,shop\n');
    expect(await run(job)).toEqual([]);
    await weed.put('pages.csv', 'page,title\n0,home\n1,cart\n');
    await run(job);
    expect(await lines('clicks')).toEqual(['cart,500', 'home,501', 'title,n']);
  });

  test('runs a query in stages', async () => {
    for (const name of ['a', 'b']) await weed.put(`wide/${name}.csv`, `k,v,text\n${`1,2,${'x'.repeat(200)}\n3,4,y\n`.repeat(200_000)}`);
    const input = lake('wide');
    const handle = await submit(
      jobOf('wide', {
        input,
        run: { sql: 'select k, sum(v) as n from input group by k' },
        resources: { memoryMiB: 256 },
        output: csv('wide'),
      }),
    );
    await handle.result();
    expect(Object.keys((await progressOf(handle)).tasks).length).toBeGreaterThan(1);
    expect([...new Set(await lines('wide'))]).toEqual(['1,800000', '3,1600000', 'k,n']);
  });

  test('gives a function named inputs, and only the files that have changed', async () => {
    for (const key of ['texts/a', 'texts/b', 'model/m']) await weed.put(key, key);
    const source = `import { readFileSync } from 'node:fs';
      const read = (path) => readFileSync(path, 'utf8');
      export const f = (files) => files.map(({ path }) => ({ x: read(path), y: read(process.env.FEITIAN_INPUT_MODEL + '/m') }));`;
    const task = {
      input: { connection: 'lake', files: 'texts' },
      inputs: { model: { connection: 'lake', files: 'model' } },
      batches: 1,
      cache: true,
      run: { typescript: 'f.ts#f' },
      output: csv('texts'),
    };
    const job = jobOf('texts', task, { files: { 'f.ts': source } });
    await run(job);
    await weed.put('texts/b', 'new');
    expect(await run(job)).not.toContain('texts/a');
    expect([...new Set(await lines('texts'))]).toEqual(['new,model/m', 'texts/a,model/m', 'x,y']);
  });

  test('publishes nothing if an object changes under it', async () => {
    await weed.put('moving', 'old\n');
    relay.intercept = ({ headers }) => headers.range && weed.put('moving', 'new\n');
    expect((await failureOf(await submit(cat('moving', lake('moving'))))).message).toContain('was replaced or removed');
    await expect(lines('moving')).rejects.toThrow('ENOENT');
  });

  test('is stale after a change, unknown during an outage, and fresh after a repair', async () => {
    const state = async (): Promise<string> => {
      const { records } = await lineageClient(secure.kuafu, 'local').recordsOfJob({ job: 'days' });
      return records.flatMap(({ freshness, reasons }) => [freshness, ...reasons.map(describeReason)]).join(': ');
    };
    const job = jobOf('days', { input: lake('days/{date}/*'), run: { sql: 'from input' }, output: csv('days/{date}') });
    await weed.put('days/2026-03-01/a.csv', 'n\n1\n');
    await run({ ...job, date: '2026-03-01' });
    expect(await state()).toBe('fresh');
    await weed.put('days/2026-03-01/a.csv', 'n\n2\n');
    expect(await state()).toBe('stale: s3://lake@sales/days/2026-03-01/a.csv changed');
    relay.intercept = () => new Promise(() => {});
    expect(await state()).toMatch(/^unknown: .* can't be reached/);
    relay.intercept = (_, response) => response.writeHead(404).end('<Error><Code>NoSuchBucket</Code></Error>');
    expect(await state()).toMatch(/^unknown: .* no such bucket/);
    relay.intercept = () => {};
    await apply({ ...job, schedule: { cron: '0 0 1 3 *' } });
    await feitianJob('backfill', 'days', '--only', 'stale', '--yes', '--wait');
    expect([await state(), await lines('days/2026-03-01')]).toEqual(['fresh', ['2', 'n']]);
    expect((await secure.ann.feitian('lineage', 's3://lake@sales/days')).stdout).toContain('/teams/sales/days');
    expect((await secure.bob.feitian('lineage', 's3://lake@sales/days')).stderr).toContain('needs the right');
  });

  test('runs when its objects change', async () => {
    await weed.put('drop/a', 'one\n');
    await apply({ ...cat('drop', lake('drop/*')), schedule: { onChange: true } });
    await eventually(async () => expect(await lines('drop')).toEqual(['one']));
    await weed.put('drop/b', 'two\n');
    await eventually(async () => expect(await lines('drop')).toEqual(['one', 'two']));
  });

  test('exports to the bucket, but not to what it watches', async () => {
    await weed.put('loop/in.csv', 'n\n1\n');
    const job = jobOf('loop', { input: lake('loop/*.csv'), run: { sql: 'from input' }, output: { ...lake('loop/out'), format: 'csv' } });
    await run(job);
    expect(await weed.objects('loop/out/')).toMatchObject({ 'part-00000.csv': Buffer.from('n\n1\n'), _SUCCESS: Buffer.alloc(0) });
    await expect(apply({ ...job, schedule: { onChange: true } })).rejects.toThrow('it would start itself');
  });

  test('exports only after its checks, says that an export has failed, and repeats only that', async () => {
    await weed.put('source.csv', 'n\n1\n1\n');
    const task = { input: lake('source.csv'), run: { sql: 'from input' }, output: { ...lake('sent'), format: 'csv' } };
    await failureOf(await submit(jobOf('sent', { ...task, checks: { unique: ['n'] } })));
    expect(await weed.objects('sent/')).toEqual({});

    relay.intercept = ({ method }, response) => method === 'PUT' && response.writeHead(403).end('<Error><Code>AccessDenied</Code></Error>');
    const handle = await submit(jobOf('sent', {}, { tasks: { t: task, kept: { run: { sql: 'from t' }, output: csv('sent') } } }));
    expect((await failureOf(handle)).message).toContain('AccessDenied');
    expect(await lines('sent')).toEqual(['1', '1', 'n']);
    const { stdout } = await secure.ann.feitian('job', 'status', handle.workflowId);
    expect(stdout).toContain('sent of lake: FAILED, although the job is published');

    relay.intercept = () => {};
    await weed.put('source.csv', 'n\n2\n');
    await feitianJob('retry', handle.workflowId, '--wait');
    expect(await weed.objects('sent/')).toMatchObject({ 'part-00000.csv': Buffer.from('n\n1\n1\n'), _SUCCESS: Buffer.alloc(0) });
  });

  test('reaches no closed address, also by a name', async () => {
    await connect('closed', weed.url({ endpoint: closed.endpoint.replace('127.0.0.1', 'localhost') }));
    expect((await failureOf(await submit(cat('closed', lake('ready', 'closed'))))).message).toContain("sandbox's firewall");
    expect(closed.connections).toBe(0);
    expect((await fetch(closed.endpoint)).status).toBe(403);
  });

  test("reads the cluster's own S3 service over TLS", async () => {
    const { endpoint, region } = secure.cluster.info.oss!;
    await run(jobOf('own', { run: { command: ['echo', 'hello'] }, output: 'oss://sales/a b+c' }));
    await connect('own', `s3://${secure.ann.apiKey}@sales?endpoint=${endpoint}&region=${region}`);
    await run(cat('own', lake('a b+c', 'own')));
    expect([new URL(endpoint).protocol, await lines('own')]).toEqual(['https:', ['hello']]);
  });

  test("is the only way to the objects for a member's key", async () => {
    vi.stubEnv('FEITIAN_IDENTITY', secure.bob.variables.FEITIAN_IDENTITY);
    const bob = await commandIdentity(secure.cluster.info).finally(() => vi.stubEnv('FEITIAN_IDENTITY', undefined));
    const [objects, named] = [outsideObjectsClient(secure.kuafu.as(bob!), 'local'), { group: 'sales', connection: 'lake' }];
    await expect(objects.list({ ...named, prefix: '' })).rejects.toThrow('PermissionDenied');
    await expect(objects.read({ ...named, key: 'ready', version: '', offset: 0, length: 1 })).rejects.toThrow('PermissionDenied');
  });

  test('says what is wrong with a connection, and shows no secret', async () => {
    await connect('wrong', weed.url().replace(S3_SECRET, `${S3_SECRET}x`));
    for (const [name, message] of Object.entries({ wrong: 'check the secret', missing: 'has no connection missing' })) {
      expect((await failureOf(await submit(cat('wrong', lake('ready', name))))).message).toContain(message);
    }
    // The directory has the logs, and the histories in Temporal's database.
    expect(spawnSync('grep', ['-rlsF', S3_SECRET, secure.dir], { encoding: 'utf8' }).stdout).toBe('');
  });

  test.each([
    [{ inputs: { x: { files: 's3://lake@sales/ready' } }, run: { command: ['true'] } }, 'is not of the quota group ads'],
    [{ input: 's3://lake@sales/ready', run: { command: ['cat'] } }, 'there is no task'],
    [{ run: { sql: "from read_csv('s3://lake@sales/ready')" }, retry: { maxAttempts: 1 } }, 'the SQL has a mistake'],
  ])("can't name another group's connection, even for the administrator: %j", async (task, reason) => {
    const { message } = await failureOf(await secure.submit(jobOf('foreign', task, { quotaGroup: 'ads' })));
    expect(message).toContain(reason);
  });
});
