import { once } from 'node:events';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { findSchedule, lastRunMs, scheduleHandle, scheduleOptions } from '../../../infra/temporal/job-schedules.ts';
import type { UsageRow } from '../../../services/shennong/jobs-contract.ts';
import { certificateFor } from '../../helpers/certificate.ts';
import { failureOf, openCluster, progressOf, type TestCluster } from '../../helpers/cluster.ts';
import { clearTestDirectories, newTestDirectory } from '../../helpers/cluster-directories.ts';
import { eventually } from '../../helpers/eventually.ts';
import { type MailServer, startMailServer } from '../../helpers/mail-server.ts';
import { Page } from '../../helpers/page.ts';
import { feitian } from '../../infra/feitian.ts';
import { repairSuite } from './repair.suite.ts';
import { triggersSuite } from './triggers.suite.ts';

/** docs/schedules.md */
let place: string;
let test: TestCluster;
let mail: MailServer;
beforeAll(async () => {
  place = await newTestDirectory();
  const certificate = await certificateFor('127.0.0.1');
  await writeFile(join(place, 'mail.pem'), certificate.cert);
  vi.stubEnv('NODE_EXTRA_CA_CERTS', join(place, 'mail.pem'));
  mail = await startMailServer({ address: '127.0.0.1', certificate, tls: 'command', user: 'feitian', password: 'secret' });
  await mkdir(join(place, '.feitian'));
  test = await openCluster({ dir: join(place, '.feitian'), nodes: 2, together: false });
});
afterAll(async () => {
  await test?.stop();
  await mail?.close();
  await clearTestDirectories();
  vi.unstubAllEnvs();
});

const run = (...args: string[]) => feitian([...args, '--dir', test.dir]);
async function ran(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await run(...args);
  expect(code, stderr).toBe(0);
  return stdout;
}
const shell = (name: string, script: string, more = {}) => ({ name, tasks: { t: { run: { command: ['sh', '-c', script] } } }, ...more });
async function saved(document: { name: string; tasks: object }): Promise<string> {
  const file = join(place, `${document.name}.json`);
  await writeFile(file, JSON.stringify(document));
  return file;
}
const linesOf = async (name: string) => (await readFile(join(place, name), 'utf8').catch(() => '')).split('\n').slice(0, -1);

it('a new cluster is well, and counts its disk once', async () => {
  await eventually(async () => expect(await run('health')).toMatchObject({ code: 0, stdout: 'all is well\n' }));
  const { totalBytes, nodes } = JSON.parse(await ran('fs', 'df', '--json'));
  expect(totalBytes).toBe(nodes[0].totalBytes);
});

it('the nightly report of the manual waits for its files, and is counted', async () => {
  const page = await Page.open('schedules.md', place);
  const output = await page.section('A nightly report');
  expect(output).toMatch(/nobody is told if sales fails.*sales runs next at \S+ 02:15.*it starts after pangu:/s);
  expect(output).toContain(page.blocks('A nightly report', '').at(-1));
  const user = process.env.USER || userInfo().username;
  expect(await page.section('Usage and health')).toMatch(
    new RegExp(`^${user} +sales +1 +0 .*^by-hand +completed .* ${user} +default`, 'ms'),
  );
  const [used] = JSON.parse(await ran('usage', '--by', 'job', '--json'));
  expect(used.cpuSeconds).toBeGreaterThan(0);
  expect(await ran('job', 'list', '--user', "no'body\\", '--json')).toBe('[]\n');
  await ran('job', 'schedules', 'remove', 'sales');
});

it('usage counts the bytes that a job has published', async () => {
  await (await test.submit({ name: 'stored', tasks: { t: { run: { command: ['echo', 'hello'] }, output: '/stored' } } })).result();
  const { bytesStored } = JSON.parse(await ran('usage', '--by', 'job', '--json')).find((row: UsageRow) => row.job === 'stored');
  expect(bytesStored).toBe('hello\n'.length);
});

describe('a schedule', () => {
  const script = () => `echo {date}T{hour} $FEITIAN_PARAMETER_REGION >>${place}/nights`;

  it('has one run in each night in which clocks change, with the date of that night', async () => {
    const file = await saved(shell('night', script(), { parameters: { region: 'eu' } }));
    await ran('job', 'schedule', file, '15 2 * * *', '--timezone', 'Europe/Berlin', '--set', 'region=us');
    await ran('job', 'schedules', 'pause', 'night');
    const year = new Date().getUTCFullYear() - 1;
    const nights = [2, 9].map((month) => Date.UTC(year, month, 31 - new Date(Date.UTC(year, month, 31)).getUTCDay()));
    const around = (ms: number) => ({
      start: new Date(ms - 6 * 3_600_000),
      end: new Date(ms + 30 * 3_600_000),
      overlap: 'BUFFER_ALL' as const,
    });
    await scheduleHandle(test.temporal, 'night').backfill(nights.map(around));
    const day = (ms: number) => new Date(ms).toISOString().slice(0, 10);
    const expected = nights.flatMap((ms) => [`${day(ms)}T02 us`, `${day(ms + 86_400_000)}T02 us`]);
    await eventually(async () => expect((await linesOf('nights')).sort()).toEqual(expected));
    await eventually(async () =>
      expect(await ran('job', 'schedules')).toMatch(/^night +15 2 \* \* \* +Europe\/Berlin +paused .* completed$/m),
    );
  });

  it('stays paused when it is changed, and runs on request', async () => {
    const file = await saved(shell('night', `echo changed >${place}/nights`, { schedule: { cron: '@yearly' } }));
    expect(await ran('job', 'apply', file)).toMatch(/^night is paused/);
    expect(await ran('job', 'schedules', 'run', 'night', '--wait')).toMatch(/phase +done/);
    expect(await linesOf('nights')).toEqual(['changed']);
    // A run on request does not hide those that were left out before it.
    expect(lastRunMs((await findSchedule(test.temporal, 'night'))!)).toBeLessThan(Date.now() - 86_400_000);
    expect(await ran('job', 'schedules', 'resume', 'night')).toMatch(/runs next at \d+-01-01 00:00/);
    await ran('job', 'schedules', 'remove', 'night');
    expect(await run('job', 'schedules', 'run', 'night')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('there is no schedule'),
    });
  });

  it('is filled back for 30 days in order, three at a time, past a day that fails', async () => {
    await ran('job', 'schedule', await saved(shell('fill', 'test {date} != 2026-01-07 || { echo no data >&2; exit 1; }')), '15 2 1-30 1 *');
    const ended = await run('job', 'backfill', 'fill', '--from', '2026-01-01', '--to', '2026-01-30', '--at-once', '3', '--wait');
    expect(ended).toMatchObject({ code: 1, stderr: expect.stringContaining('1 of 30 jobs did not succeed: fill-2026-01-07T02:15') });
    const { events } = await test.temporal.workflow.getHandle(ended.stdout.split('\n')[0]!).fetchHistory();
    const started = [];
    const atOnce = [0];
    for (const event of events!) {
      const id = event.startChildWorkflowExecutionInitiatedEventAttributes?.workflowId;
      if (id) started.push(id);
      const isEnd = event.childWorkflowExecutionCompletedEventAttributes ?? event.childWorkflowExecutionFailedEventAttributes;
      atOnce.push(atOnce.at(-1)! + (id ? 1 : isEnd ? -1 : 0));
    }
    expect(started).toEqual(Array.from({ length: 30 }, (_, i) => `fill-2026-01-${String(i + 1).padStart(2, '0')}T02:15`));
    expect(Math.max(...atOnce)).toBe(3);
    await ran('job', 'schedules', 'remove', 'fill');
    expect(await run('health')).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/^the job fill-2026-01-07T02:15 has failed; see: .*\n$/),
    });
  });
});

it('a change of times says which run it leaves out, and `health` names it until the advice is followed', async () => {
  // A zone in which it is about noon.
  const hours = new Date().getUTCHours() - 12;
  const timezone = `Etc/GMT${hours < 0 ? '' : '+'}${hours}`;
  const at = (hour: number) => saved(shell('moved', 'true', { timezone, schedule: { cron: `0 ${hour} * * *` } }));
  await ran('job', 'apply', await at(18));
  const [, advice] = /leaves out 1 run of moved.*: feitian (.*)/.exec((await run('job', 'apply', await at(6))).stderr)!;
  await eventually(async () => expect((await run('health', '--all')).stdout).toContain(advice));
  await ran(...advice!.split(' '), '--wait');
  await eventually(async () => expect((await run('health', '--all')).stdout).not.toContain('moved'));
  await ran('job', 'schedules', 'remove', 'moved');
});

it('a mistake in the query of a later task fails the job of a Temporal client before any task runs', async () => {
  const tasks = { t: { run: { command: ['sh', '-c', `echo ran >${place}/early`] } }, sum: { run: { sql: 'select valeu from input' } } };
  const pipes = [{ source: { accessPoint: 't:output' }, destination: { accessPoint: 'sum:input' }, shuffle: 'hash' }];
  const failure = await failureOf(await test.submit({ name: 'typo', tasks, pipes }));
  expect(failure).toMatchObject({ type: 'InvalidJob', message: expect.stringMatching(/^tasks.sum.run.sql: .*valeu/) });
  expect(await linesOf('early')).toEqual([]);
});

it('a job has one backfill at a time, which can be cancelled', async () => {
  await ran('job', 'schedule', await saved(shell('held', 'true', { after: { files: ['/never'] } })), '0 0 1 1 *');
  const backfill = ['job', 'backfill', 'held', '--from', '2025-01-01', '--to', '2026-01-01'];
  await ran(...backfill);
  expect(await run(...backfill)).toMatchObject({ code: 1, stderr: expect.stringContaining('feitian job watch backfill-held') });
  await ran('job', 'cancel', 'backfill-held', '--wait');
  expect(await run('job', 'watch', 'backfill-held')).toMatchObject({ code: 1, stdout: expect.stringContaining('0 of 2 done') });
  expect(await ran('job', 'status', 'held-2025-01-01T00:00')).toMatch(/phase +cancelled/);
  await ran('job', 'schedules', 'remove', 'held');
});

it('a job starts after another has succeeded for its date, or gives up', async () => {
  const after = (timeout: string, date: string) => shell('second', 'true', { date, after: { jobs: ['first@{date-1d}'], timeout } });
  const [waiting, inVain] = [await test.submit(after('1h', '2026-02-02')), await test.submit(after('6s', '2026-02-03'))];
  expect(await run('job', 'status', waiting.workflowId, '--check')).toMatchObject({
    code: 4,
    stdout: expect.stringContaining('after    the job first of 2026-02-01'),
  });
  await test.submit(shell('first', 'true', { date: '2026-02-01T23:00' }), 'first');
  await waiting.result();
  expect(await progressOf(waiting)).toMatchObject({ after: [{ workflowId: 'first' }] });
  expect(await failureOf(inVain)).toMatchObject({
    type: 'TimedOut',
    message: expect.stringContaining('waits for the job first of 2026-02-02'),
  });
  expect((await run('job', 'status', inVain.workflowId, '--check')).code).toBe(3);
});

it('a success with other parameters, or for an earlier hour, neither starts a job nor clears a failure', async () => {
  const region = (value: string, date: string) => shell('region', 'test {region}{hour} != us02', { date, parameters: { region: value } });
  await failureOf(await test.submit(region('us', '2026-03-01T02:00'), 'region-us'));
  for (const document of [region('eu', '2026-03-01T02:00'), region('us', '2026-03-01T01:00')]) await (await test.submit(document)).result();
  const after = (value: string) =>
    test.submit(shell('next', 'true', { date: '2026-03-01', parameters: { region: value }, after: { jobs: ['region'], timeout: '4s' } }));
  await (await after('eu')).result();
  expect((await failureOf(await after('us'))).message).toContain('waits for the job region of 2026-03-01 (region=us)');
  const ofAll = await test.submit(shell('next', 'true', { date: '2026-03-01', after: { jobs: ['region'], timeout: '2s' } }));
  expect((await failureOf(ofAll)).type).toBe('TimedOut');
  expect((await run('health', '--all')).stdout).toContain('the job region-us has failed');
});

it('a job that runs into its timeout has used its processor', async () => {
  await failureOf(await test.submit(shell('endless', 'sleep 100', { timeout: '3s' })));
  const { cpuSeconds } = JSON.parse(await ran('usage', '--by', 'job', '--json')).find((row: UsageRow) => row.job === 'endless');
  expect(cpuSeconds).toBeGreaterThan(1);
});

it('`health` names a run that a schedule has left out, and a task that fits on no node', async () => {
  const options = scheduleOptions({
    name: 'stuck',
    schedule: { cron: '@daily', overlap: 'skip' },
    tasks: { t: { run: { command: ['true'] }, resources: { cpu: 500 } } },
  });
  const schedule = await test.temporal.schedule.create({ ...options, spec: { intervals: [{ every: '1s' }] } });
  await eventually(async () =>
    expect((await run('health', '--all')).stdout).toMatch(/more than any node has.*stuck has not started its run of/s),
  );
  expect(await ran('job', 'schedules')).toMatch(/stuck has left out \d+ runs because the one before had not ended/);
  const { workflow } = (await schedule.describe()).info.runningActions[0]!;
  await ran('job', 'schedules', 'pause', 'stuck');
  expect((await run('job', 'schedules', 'resume', 'stuck')).stderr).toMatch(
    /the pause leaves out \d+ runs of stuck; .* backfill stuck --from /,
  );
  expect((await schedule.describe()).info.lastUpdatedAt).toBeDefined();
  await schedule.delete();
  await ran('job', 'cancel', workflow.workflowId, '--wait');
});

it('a retry notices a fixed script, and keeps the date', async () => {
  const script = join(place, 'work.sh');
  await writeFile(script, 'echo a bug in $PWD/work.sh >&2; exit 3');
  const file = await saved({ name: 'mend', tasks: { t: { run: { command: ['sh', 'work.sh', '{date}'] } } } });
  await ran('job', 'schedule', file, '0 0 29 2 *');
  const failing = { code: 1, stderr: expect.stringMatching(/failed twice in the same way.*a bug/s) };
  expect(await run('job', 'submit', file, '--id', 'mend', '--date', '2026-02-01', '--wait')).toMatchObject(failing);
  expect(await run('job', 'retry', 'mend', '--wait')).toMatchObject(failing);
  await writeFile(script, `echo mended $1 >>${place}/mended`);
  expect(await run('job', 'retry', 'mend')).toMatchObject({ code: 2, stderr: expect.stringContaining('--program new') });
  expect(await run('job', 'retry', 'mend', '--program', 'old', '--wait')).toMatchObject(failing);
  expect(await run('job', 'retry', 'mend', '--program', 'new', '--wait')).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('the schedule of mend still has other programs'),
  });
  await ran('job', 'schedules', 'remove', 'mend');
  await writeFile(script, `echo again $1 >>${place}/mended`);
  await ran('job', 'run-again', 'mend', '--wait');
  expect(await linesOf('mended')).toEqual(['mended 2026-02-01', 'again 2026-02-01']);
  expect(await ran('events')).toMatch(/ mend +failed, done since .*a bug/);
});

it('only a key with a right to the group steers the job of another user', async () => {
  for (const name of ['guest', 'ann']) await ran('key', 'create', name);
  await ran('key', 'grant', 'guest', 'nuwa://local/services:read');
  await ran('key', 'grant', 'ann', 'fuxi://local/quota/research:run');
  const as = (name: string, ...args: string[]) =>
    feitian(['job', ...args, '--dir', test.dir], { FEITIAN_IDENTITY: join(test.dir, 'keys', 'users', `${name}.pem`) });
  const waits = { after: { files: ['pangu://local/never'] }, quotaGroup: 'research' };
  await test.submit(shell('theirs', 'true', { ...waits, user: '=admin' }), 'theirs');
  for (const verb of ['cancel', 'pause'])
    expect(await as('guest', verb, 'theirs')).toMatchObject({ code: 1, stderr: expect.stringContaining('PermissionDenied') });
  expect((await as('ann', 'cancel', 'theirs', '--wait')).code).toBe(0);
  await as('guest', 'submit', await saved(shell('own', 'true', waits)), '--id', 'own');
  expect((await as('guest', 'cancel', 'own', '--wait')).code).toBe(0);
  expect(await ran('usage', '--by', 'user,group', '--csv')).toMatch(/^'=admin,research,1,0,.*^guest,research,1,0,/ms);
});

describe('the team', () => {
  const about = (name: string) => mail.mails.filter((text) => text.includes(`Subject: Feitian: the job ${name} `));
  const pidOf = async (name: string) => (await test.cluster.status()).processes.find(({ role }) => role === name)!.pid!;
  const failing = (name: string) => shell(name, 'echo the last line >&2; exit 3');
  beforeAll(async () => {
    await writeFile(join(place, 'password'), 'secret\n');
    const smtp = ['--smtp', `smtp://feitian@127.0.0.1:${mail.port}`, '--smtp-password-file', join(place, 'password')];
    await ran('job', 'notify', 'mailto:data@example.org', ...smtp);
  });

  it('gets one mail for each failure, also if the worker or Shennong is killed then', async () => {
    expect(mail.mails.filter((text) => text.includes('a test message'))).toHaveLength(1);
    const first = await test.submit(failing('first-kill'));
    await eventually(async () => expect((await progressOf(first)).phase).toBe('failed'));
    await test.cluster.kill('worker');
    await failureOf(first);

    // The worker has given the record, and dies while its last step waits for Pangu.
    const gate = join(place, 'gate');
    const { name, tasks } = shell('second-kill', `touch ${gate}.1; until test -e ${gate}.2; do sleep 0.1; done; exit 3`);
    // A second attempt would wait for Pangu too, to look for a checkpoint.
    const second = await test.submit({ name, tasks: { t: { ...tasks.t, retry: { maxAttempts: 1 } } } });
    await eventually(() => readFile(`${gate}.1`));
    const pid = await pidOf('pangu-master');
    process.kill(pid, 'SIGSTOP');
    try {
      await writeFile(`${gate}.2`, '');
      await eventually(() => expect(about('second-kill')).toHaveLength(1));
      await test.cluster.kill('worker');
    } finally {
      process.kill(pid, 'SIGCONT');
    }
    await failureOf(second);

    process.kill(await pidOf('shennong'), 'SIGSTOP');
    await failureOf(await test.submit(failing('unheard'), 'unheard')).finally(() => test.cluster.kill('shennong'));
    await eventually(() => expect(about('unheard')).toHaveLength(1));
    expect([about('first-kill').length, about('second-kill').length]).toEqual([1, 1]);
    expect(about('unheard')[0]!.replaceAll('=\n', '')).toMatch(/exit code 3: the last line.*web +http.*\/workflows\/unheard/s);
  });

  it('of the nearest group hears once of a late job, when its webhook works again', async () => {
    const told: object[] = [];
    let status = 200;
    const hook = createServer(async (request, response) => {
      const { job } = (await json(request)) as { job?: object };
      if (job && status === 200) told.push(job);
      response.writeHead(status).end();
    }).listen(0, '127.0.0.1');
    await once(hook, 'listening');
    await ran('job', 'notify', `http://127.0.0.1:${(hook.address() as AddressInfo).port}/key`, '--group', 'research');
    status = 503;
    const group = { quotaGroup: 'research/search' };
    await (await test.submit(shell('in-time', 'true', { ...group, due: '1h' }))).result();
    const late = await test.submit(shell('slow', 'true', { ...group, due: '1s', after: { files: ['pangu://local/late'] } }), 'slow');
    await eventually(async () =>
      expect((await run('health', '--all')).stdout).toMatch(/can't be sent: .* 503.*the job slow was not done in time/s),
    );
    status = 200;
    await eventually(() => expect(told).toMatchObject([{ name: 'slow', outcome: 'late' }]));
    await test.pangu.writeFile('/late', '');
    await late.result();
    expect(
      await test.temporal.workflow.count("WorkflowType = 'fuxiReport' AND WorkflowId STARTS_WITH 'in-time' AND CloseTime IS NULL"),
    ).toMatchObject({ count: 0 });
    expect([told.length, about('slow').length]).toEqual([1, 0]);
    hook.close();
  });
});

describe('repair by day', () => repairSuite(() => test));
describe('a job with onChange', () => triggersSuite(() => test));

// This stops the cluster, so it must be last.
it('`down` says which jobs run', async () => {
  await test.submit(shell('open', 'true', { after: { files: ['pangu://local/never'] } }), 'open');
  await eventually(async () => expect(await ran('job', 'list', '--limit', '1')).toMatch(/^open +running/m));
  expect(await run('down')).toMatchObject({ code: 0, stderr: expect.stringMatching(/these jobs run, .*: open\n/) });
  expect((await run('health')).code).toBe(1);
});
