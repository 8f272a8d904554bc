/** Runs each row of the verb table as five callers. Commands run in this process, because a process for each would take twenty minutes. */
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { COMMANDS } from '../../../infra/cli/groups.ts';
import { teamsOf } from '../../../infra/connect/ownership.ts';
import { BACKUP_ID } from '../../../services/backup/contract.ts';
import { GUEST_RECORDS_PATH } from '../../../services/ecs/contract.ts';
import { clearTestDirectories, newTestDirectory } from '../../helpers/cluster-directories.ts';
import { openSecureCluster, type SecureCluster } from '../../helpers/secure-cluster.ts';
import { writeSmallApp } from '../../helpers/small-app.ts';
import { ROWS, type Row, TERMINATED } from '../../helpers/verb-table.ts';
import { runVerbs } from '../../infra/cli-stage.ts';
import { guestOf } from '../../services/ecs/core/records.ts';

/** Those who are refused come first, so that they meet each thing before a verb removes it. */
const CALLERS = ['nobody', 'revoked', 'bob', 'ann', 'admin'] as const;
type Caller = (typeof CALLERS)[number];

const REFUSED = /Unauthenticated|PermissionDenied|AccessDenied|NameTaken|may not/;
const HIDDEN = /there is no|no instance of|it has none/;
const OF_SALES = /\b(tulip[\w.-]*|sales|ann)\b/gi;

const job = (name: string, t: object) => ({ name, quotaGroup: 'sales', tasks: { t } });
const JOB = job('tulip', {
  run: { command: ['sh', '-c', 'cat; echo tulip-log >&2'] },
  input: '/teams/sales/tulip.csv',
  output: '/teams/sales/tulip-out',
});
const FILES = {
  'tulip.csv': 'a\ntulip-row\n',
  'job.json': JOB,
  'feitian.yaml': { name: 'tulip', quotaGroup: 'sales', jobs: ['scheduled.json'] },
  'scheduled.json': { ...JOB, schedule: { cron: '0 0 1 1 *' } },
  'feed.json': { ...job('feed', { run: { sql: 'select 1 as n' }, output: '/teams/sales/feed/{date}' }), schedule: { cron: '0 0 1 1 *' } },
  'follower.json': {
    ...job('follower', { run: { sql: "from '/teams/sales/feed/{date}'" }, output: '/teams/ads/follower/{date}' }),
    ...{ quotaGroup: 'ads', schedule: { cron: '0 0 1 1 *' } },
  },
  'waiting.json': job('tulip-waits', { run: { command: ['sleep', '600'] } }),
  'groups.json': { groups: {} },
  'flow/flow.ts': "export const config = { quotaGroup: 'sales' };\nexport async function tulipFlow() {}\n",
  'service/dayu.json': {
    name: 'tulip',
    version: '1',
    roles: { tulips: { command: ['sleep', '600'], instances: 1, volumes: { data: {} }, drainMs: 0 } },
  },
  'plain.json': { name: 'plain', tasks: { t: { run: { command: ['true'] } } } },
};

const firstDirectory = process.cwd();
let secure: SecureCluster;
let environments: Record<Caller, Record<string, string>>;
let placeholders: Record<string, string>;

beforeAll(async () => {
  secure = await openSecureCluster({ memoryMiBPerNode: 8_192 });
  const { info } = secure.cluster;
  const add = (name: string) => secure.addMember(name, 'sales');
  const [revoked, leaver, sqlUser, home] = await Promise.all([add('rex'), add('lea'), add('sam'), newTestDirectory()]);
  process.chdir(home);
  const clusterFile = { ...info, admin: { keyFile: join(home, 'missing.pem') } };
  for (const [path, content] of Object.entries({ ...FILES, '.feitian/cluster.json': clusterFile })) {
    await mkdir(dirname(path), { recursive: true });
    await writeFile(path, typeof content === 'string' ? content : JSON.stringify(content));
  }
  await writeSmallApp('app');
  environments = {
    nobody: {},
    revoked: revoked.variables,
    bob: secure.bob.variables,
    ann: secure.ann.variables,
    admin: { FEITIAN_DIR: secure.dir },
  };
  const { AWS_ACCESS_KEY_ID, FEITIAN_IDENTITY } = leaver.variables;
  placeholders = {
    $S3: info.oss!.endpoint,
    $NUWA: info.nuwa.kuafu[0]!,
    $BACKUP: BACKUP_ID,
    $ACCESS_KEY: AWS_ACCESS_KEY_ID!,
    $SQL_KEY: sqlUser.variables.PGUSER!,
    $KEY_FILE: FEITIAN_IDENTITY!,
  };

  const applications = ['tulip', 'tulip-app', 'rds-tulip', 'ecs-tulip', 'pipeline-tulip-flow'];
  await teamsOf({ ...secure, cluster: info }).claim({ applications, team: 'sales' });
  const guest = guestOf('tulip', { quotaGroup: 'sales', wanted: 'stopped', node: undefined });
  await secure.nuwa.create(`${GUEST_RECORDS_PATH}/tulip`, Buffer.from(JSON.stringify(guest)), { parents: true });
  await run('admin', 'key revoke rex');
  for (const line of ['job list', 'fs ls /teams/sales']) await vi.waitUntil(async () => (await run('revoked', line)).code === 1, 60_000);
});
afterAll(async () => {
  process.chdir(firstDirectory);
  await secure?.stop();
  await clearTestDirectories();
});

async function run(caller: Caller, line: string): Promise<{ code: number; stdout: string; stderr: string }> {
  const args = line.match(/'.*?'|\S+/g)!.map((word) => placeholders[word] ?? word.replaceAll("'", ''));
  const { register } = await COMMANDS.get(args[0]!)!.load();
  for (const [name, value] of Object.entries(environments[caller])) vi.stubEnv(name, value);
  const stdin = vi
    .spyOn(process, 'stdin', 'get')
    .mockReturnValue(Readable.from([Buffer.from('postgresql://ann:a-long-secret@127.0.0.1/tulip')]) as never);
  try {
    return await runVerbs([(program) => register(program.enablePositionalOptions())], args);
  } finally {
    stdin.mockRestore();
    vi.unstubAllEnvs();
  }
}

async function terminateAll(): Promise<void> {
  const { workflow } = secure.temporal;
  for await (const { workflowId, runId } of workflow.list({ query: 'ExecutionStatus = "Running"' }))
    await workflow.getHandle(workflowId, runId).terminate();
}

/** @returns what is wrong with the answer that this caller gets */
async function problemOf({ access, line, error }: Row, caller: Caller): Promise<string | undefined> {
  const { code, stdout, stderr } = await run(caller, line);
  const problem = (what: string): string => `${caller} ${what}, with exit code ${code}: ${stderr}${stdout}`;
  const allowed: readonly Caller[] = CALLERS.slice({ open: 0, anyKey: 2, filtered: 2, team: 3, admin: 4 }[access]);
  const isInsider = caller === 'ann' || caller === 'admin';
  if (!allowed.includes(caller)) {
    const isRefused = code !== 0 && (REFUSED.test(stderr + stdout) || (caller === 'bob' && HIDDEN.test(stderr)));
    if (!isRefused) return problem('is not refused');
  } else if (code !== 0) {
    // The administrator repeats what Ann has done, and so may find it done.
    const isRepeat = caller === 'admin' && access === 'team';
    if (REFUSED.test(stderr) && !(isRepeat && stderr.includes('belongs to the team sales'))) return problem('is refused');
    if (!isRepeat && !error?.test(stderr + stdout)) return problem('fails');
  }
  const shown = (stdout.match(OF_SALES) ?? []).filter((word) => !line.includes(word));
  if (!isInsider && shown.length > 0) return problem(`sees ${shown}`);
  if (isInsider && access === 'filtered' && shown.length === 0) return problem('sees nothing of sales');
  if (caller === 'ann' && stdout.startsWith('cron-')) placeholders.$CRON = stdout.trim();
  return undefined;
}

describe.each(Object.entries(ROWS))('%s', (_, rows) => {
  test.for(rows.map((row) => [row.line, row] as const))('%s', async ([, row], { onTestFinished }) => {
    const timer = row.error === TERMINATED ? setInterval(() => terminateAll().catch(() => {}), 300) : undefined;
    onTestFinished(() => clearInterval(timer));
    const problems: (string | undefined)[] = [];
    for (const caller of CALLERS) problems.push(await problemOf(row, caller));
    expect(problems.filter(Boolean)).toEqual([]);
  });
});

test("a member's repair plans no job of another team", async () => {
  expect(await run('ann', 'job apply feed.json')).toMatchObject({ code: 0 });
  expect(await run('admin', 'job apply follower.json')).toMatchObject({ code: 0 });
  const line = 'job backfill feed --from 2026-01-01 --to 2026-01-01 --only missing --downstream --dry-run --json';
  await vi.waitUntil(async () => (await run('admin', line)).stdout.includes('follower'), 60_000);
  const { code, stdout, stderr } = await run('ann', line);
  expect([code, stdout.includes('feed'), stdout.includes('follower')], stdout + stderr).toEqual([0, true, false]);
});
