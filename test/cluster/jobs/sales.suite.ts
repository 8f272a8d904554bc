import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { failureOf, outputLines, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { lacks } from '../../helpers/requirements.ts';
import { sh, shortJobs } from '../../helpers/short-jobs.ts';
import { COMMAND, feitian } from '../../infra/feitian.ts';

const TOKEN = 's3cr3t/+shop"token';
const ORDERS = [
  { customer: 1, amount: 10 },
  { customer: 2, amount: 7 },
  { customer: 1, amount: 5 },
];

const FILES = {
  'requirements.txt': 'pandas\n',
  'shop.py': `import json, os, urllib.request

def orders():
    print('using', os.environ['SHOP_TOKEN'])
    request = urllib.request.Request(os.environ['SHOP_URL'] + os.environ['REGION'], headers={'Authorization': os.environ['SHOP_TOKEN']})
    yield from json.load(urllib.request.urlopen(request))

def crash():
    raise ValueError('refused: ' + os.environ['SHOP_TOKEN'])

def leak():
    return {'token': os.environ['SHOP_TOKEN']}
`,
  'model.py': `def fit(table, rate):
    frame = table.to_pandas()
    return {'rate': rate, 'score': float(frame.total.sum()) * rate}
`,
};

const tasksOf = (url: string) => ({
  orders: { run: { python: 'shop.py#orders' }, secrets: ['SHOP_TOKEN'], env: { REGION: 'eu', SHOP_URL: url }, retry: { delay: '1m' } },
  totals: {
    run: { sql: "select city, sum(amount) as total from orders join '/customers.csv' using (customer) group by city" },
    checks: { unique: ['city'], rowsMin: 1 },
    output: { table: 'totals', partition: { day: '{date-1d}' } },
  },
  train: {
    run: { python: 'model.py#fit' },
    input: 'totals',
    forEach: { rate: [0.1, 1, 10] },
    output: { path: '/scores/{date}', format: 'csv' },
  },
});

export const salesSuite = (cluster: () => TestCluster) =>
  describe.skipIf(lacks('python3'))('a job with libraries, a secret and tables', () => {
    const { start, sql } = shortJobs(cluster);
    const cli = (...args: string[]) => feitian(args, { FEITIAN_DIR: cluster().dir });
    let shop: Server;
    let project: string;
    let tasks: ReturnType<typeof tasksOf>;

    beforeAll(async () => {
      shop = createServer(({ url, headers }, response) => {
        response.statusCode = url === '/eu' && headers.authorization === TOKEN ? 200 : 403;
        response.end(JSON.stringify(ORDERS));
      }).listen(0, '127.0.0.1');
      await once(shop, 'listening');
      tasks = tasksOf(`http://127.0.0.1:${(shop.address() as AddressInfo).port}/`);
      project = await mkdtemp(join(tmpdir(), 'feitian-test-sales-'));
      const document = JSON.stringify({ name: 'sales', timezone: 'Europe/Berlin', tasks });
      for (const [name, text] of Object.entries({ ...FILES, 'sales.json': document })) await writeFile(join(project, name), text);
      await cluster().pangu.writeFile('/customers.csv', 'customer,city\n1,Lyon\n2,Turin\n');
      expect(spawnSync(process.execPath, [COMMAND, 'secret', 'set', 'SHOP_TOKEN', '--dir', cluster().dir], { input: TOKEN }).status).toBe(
        0,
      );
    });
    afterAll(async () => {
      shop?.close();
      await rm(project, { recursive: true, force: true });
    });

    async function expectOutputs(date: string, day: string): Promise<void> {
      expect(await sql(`select city, total::int from totals where day = '${day}' order by city`)).toEqual([
        ['Lyon', 15],
        ['Turin', 7],
      ]);
      const scores = (await outputLines(cluster().pangu, `/scores/${date}`)).filter((line) => line !== 'rate,score');
      expect(scores.map((line) => line.split(',').map(Number))).toEqual([
        [0.1, 2.2],
        [1, 22],
        [10, 220],
      ]);
    }

    it('runs from the command', { timeout: 300_000 }, async () => {
      const { code, stderr } = await cli(
        'job',
        'submit',
        join(project, 'sales.json'),
        '--id',
        'sales-1',
        '--date',
        '2026-03-01',
        '--watch',
      );
      expect(code, stderr).toBe(0);
      expect((await cli('job', 'status', 'sales-1')).stdout).not.toContain('installs');
      expect(stderr).toContain('orders installs its libraries');
      await expectOutputs('2026-03-01', '2026-02-28');
      expect((await cli('job', 'logs', 'sales-1', '--task', 'orders')).stdout).toMatch(/pandas[\s\S]*using \*\*\*\n/);
    });

    it('runs again from a Temporal client, and installs nothing', async () => {
      const handle = await start(tasks, { timezone: 'Europe/Berlin', date: '2026-03-01', files: FILES });
      await resultOf(handle);
      await expectOutputs('2026-03-01', '2026-02-28');
      expect((await cli('job', 'logs', handle.workflowId)).stdout).toMatch(/^==> orders 0, attempt 1 on \S+ done <==\nusing \*\*\*\n$/);
    });

    it('says nothing of libraries when they are there', async () => {
      const { code, stderr } = await cli('job', 'submit', join(project, 'sales.json'), '--date', '2026-03-01', '--watch');
      expect(code, stderr).toBe(0);
      expect(stderr).not.toContain('libraries');
    });

    it('masks the token in the tasks and loads that find it in rows', async () => {
      await sql('create table token_numbers (token integer)');
      const leak = { run: { python: 'shop.py#leak' }, secrets: ['SHOP_TOKEN'] };
      const reader = {
        run: sh('cat >&2; echo "has [$SHOP_TOKEN]" >&2; exit 1', { stdin: 'json' }),
        input: 'leak',
        retry: { maxAttempts: 1 },
      };
      const jobs = await Promise.all(
        [
          { leak, cast: { run: { sql: 'select token::int from leak' }, result: true } },
          { leak, reader },
          { leak: { ...leak, output: { table: 'token_numbers' } } },
        ].map((each) => start(each, { files: FILES })),
      );
      expect((await Promise.all(jobs.map(failureOf))).map(({ message }) => message)).toEqual([
        expect.stringContaining("Could not convert string '***'"),
        expect.stringContaining('{"token":"***"}\nhas []'),
        expect.stringContaining('*** does not fit into the column token'),
      ]);
    });

    it('keeps the token out of histories, messages, logs and files', async () => {
      const secrets = ['SHOP_TOKEN'];
      const once = { secrets, retry: { maxAttempts: 1 } };
      const jobs = await Promise.all(
        [
          { run: { python: 'shop.py#crash' }, ...once },
          { run: sh('printf %s "$SHOP_TOKEN" | base64 >&2; echo "$SHOP_TOKEN" | tee left >&2; kill -SEGV $$'), ...once },
          { run: { module: 'noisy.js#task' }, ...once },
          { run: { python: 'shop.py#leak' }, secrets, result: true },
        ].map((task) =>
          start(
            { task },
            { files: { ...FILES, 'noisy.js': 'export const task = { run() { throw new Error(process.env.SHOP_TOKEN); } };' } },
          ),
        ),
      );
      expect((await failureOf(jobs[0]!)).message).toMatch(/ValueError: refused: \*\*\* \(shop\.py:9, in crash\)/);
      expect((await failureOf(jobs[1]!)).message).toMatch(/SIGSEGV: \*\*\*/);
      expect((await failureOf(jobs[2]!)).message).toMatch(/: \*\*\*/);
      expect((await resultOf(jobs[3]!)).values).toEqual({ task: [{ token: '***' }] });
      const payloads = (await Promise.all(jobs.map((job) => job.fetchHistory()))).map((history) =>
        JSON.stringify(history, (_, value) => (value?.data instanceof Uint8Array ? Buffer.from(value.data).toString() : value)),
      );
      expect(payloads.join()).toContain('SHOP_TOKEN');
      expect(payloads.join()).not.toContain('s3cr3t');
      // The rows that `leak` has returned are the only copy, and they were removed with the job's private files.
      const found = spawnSync('grep', ['-rlF', '--exclude-dir=libraries', '--exclude-dir=chunks', '-D', 'skip', 's3cr3t', cluster().dir]);
      expect(String(found.stdout)).toBe('');
    });
  });
