/** The life of compute hosts. The tests follow each other. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { readHost } from '../../../infra/directory/host-file.ts';
import { idOfProgram } from '../../../infra/hosts/programs.ts';
import { traceJob } from '../../../infra/operations/job-trace.ts';
import { PORTS } from '../../../services/hosts/contract.ts';
import { anotherVersion } from '../../helpers/another-version.ts';
import { eventually } from '../../helpers/eventually.ts';
import { reportOf } from '../../helpers/host-faults.ts';
import type { TestHost } from '../../helpers/test-host.ts';
import { COMMAND } from '../../infra/feitian.ts';
import { CREATE_MS_MAX, lacksHosts, ON_POOL, Pool } from './pool.ts';

const shell = (name: string, script: string, more: object = {}): object => ({
  name,
  tasks: { work: { run: { command: ['sh', '-c', script] }, ...ON_POOL, ...more } },
});
const releaseOf = ({ dir }: TestHost): string => idOfProgram(readHost(dir)!.program);

describe.skipIf(lacksHosts())('compute hosts', { timeout: 600_000 }, () => {
  let pool: Pool;
  let [control, a, b] = [] as unknown as [TestHost, TestHost, TestHost];
  let hasFailed = false;
  const untilStates = (wanted: Record<string, string>) =>
    eventually(async () => expect(await pool.states()).toEqual(wanted), 240_000, 1_000);
  const reaches = async (host: TestHost, port: number): Promise<boolean> =>
    (await host.spawn(['bash', '-c', `: > /dev/tcp/${control.address}/${port}`]).ended).code === 0;

  beforeAll(async () => {
    pool = await Pool.create(4, '--no-monitoring');
    [control, a, b] = [pool.control, pool.spots[0]!, pool.spots[1]!];
  }, CREATE_MS_MAX);
  afterEach(({ task }) => {
    hasFailed ||= task.result?.state === 'fail';
  });
  afterAll(() => pool?.remove({ keepsLogs: hasFailed }));

  it("can't join as another kind with their token", async () => {
    const { code, stderr } = await a.run([...pool.joinArgs.filter((each) => each !== '--compute'), '--foreground']);
    expect({ code, stderr }).toEqual({ code: 1, stderr: expect.stringContaining('this token is for "feitian join --compute"') });
  });

  it('take a task that has waited for a GPU within 15 s of their start', async () => {
    const running = pool.run('gpu', shell('gpu', 'echo $CUDA_VISIBLE_DEVICES >&2', { resources: { virtual: { gpu: 1 } } }));
    await pool.until('gpu', ({ tasks }) => tasks.work?.waits !== undefined);
    const startMs = Date.now();
    await pool.join(a, '--virtual', 'gpu=1');
    await running;
    const [attempt] = await pool.logs('gpu');
    expect(attempt).toMatchObject({ node: a.name, text: '0\n' });
    console.log(`a host with an empty directory had work after ${attempt!.startedAtMs - startMs} ms`);
    expect(attempt!.startedAtMs - startMs).toBeLessThan(15_000);
  });

  it('get no replica, service or control role, and no internal port but that of Temporal', async () => {
    await pool.join(b);
    await pool.run('files', shell('files', 'seq 1000', { instances: 8, output: '/files' }));
    await control.feitian('rds', 'create', 'shop');
    const { code, stderr } = await control.run(['rds', 'create', 'pair', '--instances', '2']);
    expect({ code, stderr }).toEqual({ code: 1, stderr: expect.stringMatching(/node/) });

    const report = await reportOf(control);
    expect(report.hosts.map(({ name }) => name)).toEqual([control.name]);
    expect(await pool.states()).toEqual({ h2: 'up', h3: 'up' });
    expect(await control.feitian('status')).toMatch(/compute host +address +state\nh2 +10\.\S+ +up/);
    for (const path of ['/nodes', '/services/pangu-chunk', '/services/dayu-agent'])
      expect(await control.feitian('nuwa', 'ls', path)).not.toMatch(/h2|h3/);
    expect(existsSync(join(a.dir, 'nodes', a.name, 'pangu-chunk'))).toBe(false);
    const ports = [PORTS.temporal, PORTS.postgres, PORTS.patroni, PORTS.zookeeper];
    expect(await Promise.all(ports.map((port) => reaches(a, port)))).toEqual([true, false, false, false]);
  });

  it('let a program save at SIGTERM, and are forgotten at once', async () => {
    const script = `cd $FEITIAN_CHECKPOINT; if [ -e saved ]; then cat saved; exit; fi
      trap 'sleep 2; echo kept > new; mv new saved; echo saving >&2; exit' TERM; echo begun >&2; sleep 600 & wait`;
    const running = pool.run('save', shell('save', script, { output: '/saved', retry: { maxAttempts: 1 } }));
    const [first] = await eventually(async () => {
      const logs = await pool.logs('save');
      expect(logs).toMatchObject([{ text: 'begun\n' }]);
      return logs;
    });
    const [stopped, other] = first!.node === a.name ? [a, b] : [b, a];
    await pool.shutDown(stopped);
    expect(await pool.states()).toEqual({ [other.name]: 'up' });

    expect((await running).tasks.work).toMatchObject({ done: 1, failedAttempts: 0 });
    expect(await control.feitian('fs', 'cat', '/saved/part-00000')).toBe('kept\n');
    expect(await pool.logs('save')).toMatchObject([
      { node: stopped.name, attempt: 1, state: 'killed', text: 'begun\nsaving\n' },
      { node: other.name, attempt: 2, state: 'done' },
    ]);
    const traced = await pool.clients.temporal(async (client) => {
      const { runId } = await client.workflow.getHandle('save').describe();
      return await traceJob(client, 'save', runId);
    });
    expect(traced.map(({ outcome }) => outcome)).toEqual(['killed', 'done']);
    await stopped.powerOn();
    expect(await reaches(stopped, PORTS.temporal)).toBe(false);
    await pool.reboot(stopped);
    await untilStates({ h2: 'up', h3: 'up' });
    expect(await control.feitian('logs', '--host', control.name)).not.toContain('has left');
  });

  it('leave their finished work, their logs and their failed calls behind when they vanish', async () => {
    await pool.write('fail.ts', "export function fail() { throw new Error('on purpose'); }");
    const failing = await pool.write('fail.json', { name: 'fail', tasks: { work: { run: { typescript: 'fail.ts#fail' }, ...ON_POOL } } });
    expect((await control.run(['job', 'submit', failing, '--id', 'fail', '--wait'])).code).toBe(1);
    const running = pool.run('sum', {
      name: 'sum',
      tasks: {
        count: {
          run: { command: ['sh', '-c', 'echo counting $FEITIAN_INSTANCE >&2; seq 100'] },
          instances: 6,
          backup: { enabled: false },
          ...ON_POOL,
        },
        sum: { run: { command: ['awk', '{ sum += $1 } END { print sum }'] }, instances: 1, output: '/sum', labels: { late: 'yes' } },
      },
      pipes: [{ source: { accessPoint: 'count:output' }, destination: { accessPoint: 'sum:input' }, shuffle: 'hash' }],
    });
    await pool.until('sum', ({ tasks }) => tasks.count?.done === 6);
    const following = control.run(['job', 'logs', 'sum', '--follow']);
    await Promise.all([a.kill(), b.kill()]);
    await untilStates({ h2: 'absent', h3: 'absent' });
    expect((await reportOf(control)).problems).toEqual([]);
    expect((await control.run(['logs', '--host', b.name])).stderr).toContain('h3 is absent');

    // A new host has the address of one that has vanished.
    await a.wipe();
    await pool.join(a, '--label', 'pool=spot,late=yes');
    expect((await running).tasks.count).toMatchObject({ done: 6, rerun: 0, failedAttempts: 0 });
    expect(await control.feitian('fs', 'cat', '/sum/part-00000')).toBe(`${6 * 5_050}\n`);
    const lines = [0, 1, 2, 3, 4, 5].map((instance) => `counting ${instance}\n`);
    expect((await pool.logs('sum')).map(({ text }) => text)).toEqual([...lines, '']);
    expect((await following).stdout.match(/counting \d\n/g)!.sort()).toEqual(lines);
    const debugged = await control.run(['job', 'debug', 'fail', 'work', '--no-debugger', '--project', pool.hosts.dir]);
    expect(debugged.stdout + debugged.stderr).toContain('on purpose');
    expect(await pool.states()).toEqual({ h2: 'up', h3: 'absent' });
  });

  it('join again when the cluster has forgotten them behind their back, and stay away after "feitian leave"', async () => {
    await control.feitian('leave', b.name);
    const before = readHost(a.dir)!.member.id;
    a.cut();
    await control.feitian('leave', a.name);
    expect(await pool.states()).toEqual({});
    a.heal();
    await untilStates({ h2: 'up' });
    expect(readHost(a.dir)!.member.id).not.toBe(before);

    expect(await a.run(['leave'])).toMatchObject({ code: 2, stderr: expect.stringMatching(/^[^\n]*run this on a control host/) });
    await control.feitian('leave', a.name);
    await eventually(async () => expect(await a.shell('pgrep -c node || true')).toBe('0\n'));
    expect(await pool.states()).toEqual({});
  });

  it('finish a job in at most 1.3 times what their capacity implies, after half of them have vanished', async () => {
    await Promise.all([a.wipe(), b.wipe()]);
    await Promise.all(pool.spots.map((host) => pool.join(host)));
    const [instances, instanceMs] = [64, 5_000];
    const startMs = performance.now();
    const running = pool.run('half', shell('half', `sleep ${instanceMs / 1_000}; echo $FEITIAN_INSTANCE`, { instances, output: '/half' }));
    const atLoss = await pool.until('half', ({ tasks }) => (tasks.work?.done ?? 0) >= instances / 2);
    const lostAtMs = performance.now() - startMs;
    await Promise.all(pool.spots.slice(2).map((host) => host.kill()));
    expect((await running).tasks.work).toMatchObject({ done: instances, failedAttempts: 0 });
    const tookMs = performance.now() - startMs;

    // Eight containers work until the loss, and four afterwards. The ratio of the whole job has no limit: it counts each delay before the loss twice,
    // such as the start of eight runners on the cores that the hosts share here.
    const wholeMs = lostAtMs + (instances * instanceMs - 8 * lostAtMs) / 4;
    console.log(`the whole job took ${(tookMs / wholeMs).toFixed(2)} times ${Math.round(wholeMs)} ms`);
    const restMs = Math.ceil((instances - atLoss.tasks.work!.done) / 4) * instanceMs;
    const ratio = (tookMs - lostAtMs) / restMs;
    console.log(`after the loss, it took ${ratio.toFixed(2)} times ${restMs} ms`);
    expect(ratio).toBeLessThan(1.3);
  });

  it("don't hold up an upgrade, and follow it, also from an old disk image", { timeout: 1_800_000 }, async () => {
    const old = releaseOf(a);
    await pool.shutDown(b);
    const next = await anotherVersion('0.5.1');
    const upgraded = await control.spawn([process.execPath, next.program, 'upgrade']).ended.finally(next.remove);
    expect(upgraded, upgraded.stderr).toMatchObject({ code: 0 });
    expect(releaseOf(control)).not.toBe(old);
    await eventually(() => expect(releaseOf(a)).toBe(releaseOf(control)), 240_000);

    await pool.reboot(b);
    const fresh = pool.spots[2]!;
    await fresh.wipe();
    expect(fresh.program).toBe(COMMAND);
    await pool.join(fresh);
    await eventually(async () => expect(await pool.states()).toMatchObject({ h2: 'up', h3: 'up', h4: 'up' }), 240_000, 1_000);
    for (const host of [b, fresh]) expect(releaseOf(host)).toBe(releaseOf(control));
    await pool.run('after', shell('after', 'sleep 3', { instances: 6 }));
    expect(new Set((await pool.logs('after')).map(({ node }) => node))).toEqual(new Set(['h2', 'h3', 'h4']));
  });
});
