/** What a team has on a cluster of the last release, and what it must find after an upgrade. The same for a local cluster and for hosts. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished } from 'vitest';
import type { JobProgress } from '../../services/fuxi/progress-contract.ts';
import { CONNECTION } from '../fixtures/released/cluster/job-contents.ts';
import { DAYS, JOBS, REPOSITORY, SOURCE_SQL } from '../fixtures/released/cluster/repository-contents.ts';
import { writeFiles } from '../services/libraries/tiny-packages.ts';
import { commitAll } from './git.ts';

export interface UpgradedCluster {
  /** Runs the command of the version that the cluster has. @returns its output. Rejects if it fails. */
  feitian(...args: string[]): Promise<string>;
  upgrade(): Promise<void>;
  /** The body of Prometheus's answer to a request for this path. */
  askPrometheus(path: string): Promise<string>;
  /** Where the cluster reaches the test. */
  address: string;
  /** For the team's files. */
  directory: string;
}

const PATIENT = { timeout: 600_000, interval: 2_000 };
const TABLES = ['shop.customers', 'shop.purchases', 'sales', 'totals', 'labels', 'daily'];

/** Records each request. It answers those for `/gate` only once that is open. */
async function startServer(address: string) {
  const requests: { path: string; body: string }[] = [];
  const gate = new AbortController();
  const server = createServer({ requestTimeout: 0 }, async (request, response) => {
    requests.push({ path: request.url!, body: await text(request) });
    if (request.url === '/gate' && !gate.signal.aborted) await once(gate.signal, 'abort');
    response.end();
  });
  await once(server.listen(0, address), 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  return {
    url: `http://${address}:${(server.address() as AddressInfo).port}`,
    bodiesOf: (path: string) => requests.filter((each) => each.path === path).map(({ body }) => body),
    openGate: () => gate.abort(),
  };
}

/** The names of the alerts that are pending or firing. */
async function activeAlerts(askPrometheus: UpgradedCluster['askPrometheus']): Promise<string[]> {
  const { data } = JSON.parse(await askPrometheus('/api/v1/alerts'));
  return data.alerts.map(({ labels }: { labels: { alertname: string } }) => labels.alertname);
}

/** Its first task has an effect outside, and its second one waits at the gate. */
function openJob(url: string) {
  const call = (path: string) => `await new Promise((done) => get('${url}${path}', done))`;
  const code = `import { get } from 'node:http';
    export async function pay() { ${call('/pay')}; return [{ paid: 7 }]; }
    export async function wait(rows) { ${call('/gate')}; return rows; }`;
  const tasks = {
    pay: { run: { typescript: 'open.mjs#pay' } },
    wait: { run: { typescript: 'open.mjs#wait' }, input: 'pay' },
    sum: { run: { sql: 'select (paid + sum(amount))::int as total from wait, sales group by paid' }, output: { table: 'awaited' } },
  };
  return { 'open.json': JSON.stringify({ name: 'open', files: { 'open.mjs': code }, tasks }) };
}

export async function upgradeUnderRepository({ feitian, upgrade, askPrometheus, address, directory }: UpgradedCluster): Promise<void> {
  const server = await startServer(address);
  const repository = join(directory, 'repository');
  const answer = async (...args: string[]) => JSON.parse(await feitian(...args, '--json'));
  const rowsOf = async (sql: string) => (await feitian('sql', '--csv', '-e', sql)).trim().split('\n').slice(1);
  const allRows = () =>
    rowsOf(`${TABLES.map((table) => `select '${table}', t::text from ${table} as t`).join(' union all ')} order by all`);
  const changeSource = (sql: string) => feitian('rds', 'psql', 'source', '-qc', sql);
  /** @returns the tasks that were not skipped */
  async function run(job: string): Promise<string[]> {
    const { progress }: { progress: JobProgress } = await answer('job', 'schedules', 'run', job, '--wait');
    return Object.entries(progress.tasks).flatMap(([name, { instances, skipped = 0 }]) => (skipped < instances ? name : []));
  }

  writeFiles(repository, REPOSITORY);
  commitAll(repository);
  const broken = { name: 'broken', tasks: { exit: { run: { command: ['false'] }, retry: { maxAttempts: 1 } } } };
  writeFiles(directory, { ...openJob(server.url), 'broken.json': JSON.stringify(broken) });
  await feitian('rds', 'create', 'source');
  await changeSource(SOURCE_SQL);
  await feitian('connection', 'set', CONNECTION, '--database', 'source');
  await feitian('job', 'submit', join(repository, 'jobs/mirror.yaml'), '--wait');
  await feitian('apply', repository, '--yes');
  for (const job of JOBS) await run(job);
  await feitian('job', 'submit', join(repository, 'jobs/daily.yaml'), '--date', DAYS[0], '--wait');
  await feitian('job', 'notify', `${server.url}/team`);
  await feitian('events', '--notify', `${server.url}/alerts`);
  await feitian('job', 'submit', join(directory, 'open.json'), '--id', 'open');
  await expect.poll(() => server.bodiesOf('/gate').length, PATIENT).toBe(1);
  const before = await allRows();
  const testMessages = { team: server.bodiesOf('/team').length, alerts: server.bodiesOf('/alerts').length };

  await upgrade();

  expect(await allRows()).toEqual(before);
  const { jobs } = await answer('plan', repository);
  expect(jobs.map(({ kind }: { kind: string }) => kind)).toEqual(Array(4).fill('unchanged'));
  for (const table of ['totals', 'labels'])
    expect(await answer('lineage', table), table).toMatchObject({ records: [{ freshness: 'fresh' }] });

  server.openGate();
  await feitian('job', 'watch', 'open');
  expect(await rowsOf('from awaited')).toEqual(['157']);
  expect(server.bodiesOf('/pay')).toHaveLength(1);

  await run('mirror');
  expect([await run('models'), await run('labels')]).toEqual([[], []]);
  expect(await allRows()).toEqual(before);

  const calls = await rowsOf('select call from labels order by id');
  await changeSource('update purchases set amount = 21 where id = 2');
  for (const job of JOBS) await run(job);
  expect(await rowsOf('select city, total::int from totals order by city')).toEqual(['Lyon,31', 'Turin,120']);
  const newCalls = await rowsOf('select call from labels order by id');
  expect(newCalls.map((call, i) => call === calls[i])).toEqual([true, false, true, true]);

  await expect.poll(() => activeAlerts(askPrometheus), PATIENT).toEqual([]);
  expect(await feitian('health')).toContain('all is well');
  expect(server.bodiesOf('/alerts').slice(testMessages.alerts)).toEqual([]);
  // A true message shows that the team still gets them, and comes after all that the upgrade has caused.
  await feitian('job', 'submit', join(directory, 'broken.json'));
  const subjects = () => server.bodiesOf('/team').map((body) => JSON.parse(body).subject);
  await expect.poll(() => subjects().at(-1), PATIENT).toContain('broken');
  expect(subjects().slice(testMessages.team, -1)).toEqual([]);
}
