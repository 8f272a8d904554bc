import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DefaultLogger, Runtime } from '@temporalio/worker';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { register as registerApp } from '../../../../infra/cli/ace/app.ts';
import { register } from '../../../../infra/cli/dayu/dayu.ts';
import { register as registerFs } from '../../../../infra/cli/pangu/fs.ts';
import { createWorkflowPort } from '../../../../infra/temporal/workflow-port.ts';
import { silentLogger } from '../../../../services/base/log.ts';
import { dayuAgentService, type Instance } from '../../../../services/dayu/agent-contract.ts';
import { type Application, DAYU_AGENT_SERVICE, DAYU_MASTER_SERVICE } from '../../../../services/dayu/contract.ts';
import { startDayuMaster } from '../../../../services/dayu/master/server.ts';
import { dayuMasterService } from '../../../../services/dayu/master-contract.ts';
import { TUBO_SERVICE } from '../../../../services/fuxi/contract.ts';
import { implement, serve } from '../../../../services/kuafu/server.ts';
import { joinCluster } from '../../../../services/nuwa/client.ts';
import { failing, type Order, playRollout } from '../../../helpers/dayu-workflows.ts';
import { openStage as openWorkflowStage } from '../../../helpers/fuxi-workflows.ts';
import { openStage, type Ran, runVerbs } from '../../cli-stage.ts';
import { feitian } from '../../feitian.ts';

const LISTEN = 'tcp://127.0.0.1:0';
const NODES = { 'node-1': 'rack-a', 'node-2': 'rack-a', 'node-3': 'rack-b' };

const LOG = Buffer.from('listening\nstopped\n');

describe('feitian dayu', () => {
  let dir: string;
  let packages: string;
  const instances = new Map<string, Instance>();
  const closing: (() => Promise<unknown>)[] = [];

  /** A node runs what it was told to; version 3 does not start anywhere. */
  const onOrder = ({ kind, node, version }: Order): void => {
    if (kind === 'remove' || kind === 'stop') return void instances.delete(node);
    if (kind !== 'deploy') return;
    if (version === '3.0.0') throw failing('StartFailed', 'web exited with code 1: boom');
    instances.set(node, {
      application: 'hello',
      role: 'web',
      node,
      version: version!,
      state: 'healthy',
      ports: {},
      startedAtMs: 0,
      restarts: 0,
    });
  };

  let workflows: Awaited<ReturnType<typeof openWorkflowStage>>;
  beforeAll(async () => {
    // What workers log would stand among what the verbs print.
    Runtime.install({ logger: new DefaultLogger('ERROR', () => {}) });
    const stage = await openStage();
    closing.push(() => stage.stop());
    dir = stage.dir;
    const info = JSON.parse(await readFile(join(dir, 'cluster.json'), 'utf8'));
    const nuwa = info.nuwa.kuafu.map((address: string) => `tcp://${address}`);
    workflows = await openWorkflowStage(Object.keys(NODES));
    closing.push(() => workflows.close());
    info.temporal = { address: workflows.environment.address, namespace: 'default', ui: 'http://ui' };
    await writeFile(join(dir, 'cluster.json'), JSON.stringify(info));

    const port = await createWorkflowPort(info.temporal);
    closing.push(() => port.close());
    const config = { cluster: 'local', dataDir: dir, listen: LISTEN, nuwa, databaseUrl: info.postgres.url };
    const role = await startDayuMaster(config, { workflows: port, log: silentLogger });
    closing.push(() => role.stop());
    const member = await joinCluster({ cluster: 'local', nuwa, creator: 'test' });
    closing.push(() => member.leave());
    for (const [node, rack] of Object.entries(NODES)) {
      const agent = implement(dayuAgentService, {
        instances: async () => ({ instances: [...instances.values()].filter((each) => each.node === node) }),
        logs: async ({ application }) => ({ instances: application === 'hello' && node === 'node-1' ? ['web'] : [] }),
        log: async ({ offset, length }) => ({ body: { totalBytes: LOG.length }, attachment: LOG.subarray(offset, offset + length) }),
        exec: async () => ({ code: 0 }),
      });
      const server = await serve({ guard: 'none', address: LISTEN, implementations: [agent] });
      closing.push(() => server.close());
      for (const service of [TUBO_SERVICE, DAYU_AGENT_SERVICE])
        await member.nuwa.register(service, node, { address: server.address, node, rack });
    }
    const master = member.kuafu.service(dayuMasterService, `nuwa://local/${DAYU_MASTER_SERVICE}/`);
    let over = (): void => {};
    const agent = (node: string) => member.kuafu.service(dayuAgentService, `nuwa://local/${DAYU_AGENT_SERVICE}/${node}`);
    const playing = playRollout(workflows, { master, agent, onOrder }, () => new Promise<void>((resolve) => (over = resolve)));
    closing.push(() => {
      over();
      return playing;
    });

    packages = join(dir, 'packages');
    for (const version of ['1.0.0', '2.0.0', '3.0.0']) {
      await mkdir(join(packages, version), { recursive: true });
      await writeFile(
        join(packages, version, 'dayu.json'),
        JSON.stringify({ name: 'hello', version, roles: { web: { command: ['true'] } } }),
      );
    }
  });

  afterAll(async () => {
    for (const close of closing.reverse()) await close();
  });

  const dayu = (verb: string, ...args: string[]): Promise<Ran> => runVerbs([register], ['dayu', verb, '--dir', dir, ...args]);
  const quick = ['--bake', '1ms', '--user', 'alice'];

  test('pack registers a release, once', async () => {
    for (const version of ['1.0.0', '2.0.0', '3.0.0'])
      expect(await dayu('pack', join(packages, version))).toMatchObject({ code: 0, stderr: '' });
    const out = join(dir, 'hello.tgz');
    const again = await dayu('pack', join(packages, '1.0.0'), '--json', '--out', out);
    const told = JSON.parse(again.stdout);
    expect(told).toMatchObject({
      application: 'hello',
      version: '1.0.0',
      digest: expect.stringMatching(/^[0-9a-f]{64}$/),
      created: false,
      out,
    });
    expect((await readFile(out)).length).toBe(told.bytes);
  });

  test('pack refuses a version with another content, and a directory that is no package', async () => {
    await writeFile(join(packages, '1.0.0', 'more.txt'), 'more');
    expect(await dayu('pack', join(packages, '1.0.0'))).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('VersionExists: hello 1.0.0'),
    });
    expect(await dayu('pack', packages)).toMatchObject({ code: 1, stderr: expect.stringContaining('InvalidDescriptor') });
  });

  test('deploy starts a rollout, says where to look, and comes back when it is under way', async () => {
    const ran = await dayu('deploy', 'hello', '1.0.0', ...quick);
    expect(ran).toMatchObject({ code: 0, stderr: '' });
    expect(ran.stdout).toMatch(/^rollout-hello-[0-9a-f]{6}\nhttp:\/\/ui\/namespaces\/default\/workflows\/rollout-hello-[0-9a-f]{6}\//);
    const watched = await dayu('watch', 'hello');
    expect(watched).toMatchObject({ code: 0, stdout: expect.stringMatching(/node-3 .*\(none\) → 1\.0\.0 {2}healthy\ndone: 3 nodes\n$/) });
    expect(watched.stderr).toMatch(/done, wave \d\/\d: {2}node-1 healthy {2}node-2 healthy {2}node-3 healthy\n$/);
  });

  test('deploy of what runs already changes nothing; a document from a file does the same as flags', async () => {
    const file = join(dir, 'rollout.json');
    await writeFile(file, JSON.stringify({ application: 'hello', version: '1.0.0', gate: { bakeMs: 0 } }));
    expect(await dayu('deploy', file, '--wait')).toMatchObject({ code: 0, stdout: expect.stringMatching(/unchanged: 3 nodes\n$/) });
  });

  test('--set makes a new configuration, which counts as a change', async () => {
    const ran = await dayu('deploy', 'hello', '1.0.0', ...quick, '--wait', '--set', 'GREETING=a=b', '--set', 'B=2', '--json');
    expect(JSON.parse(ran.stdout)).toMatchObject({ result: { outcome: 'done' }, progress: { nodes: { 'node-1': { state: 'healthy' } } } });
    expect((await dayu('configure', 'hello', 'B-')).stdout).toBe('configuration 2 of hello\nGREETING=a=b\n');
    expect(await dayu('configure', 'hello', '7=3')).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('neither KEY=VALUE nor KEY-'),
    });
  });

  test('a version that does not start exits 1 with the reason, and status tells it', async () => {
    const ran = await dayu('deploy', 'hello', '3.0.0', ...quick, '--wait');
    expect(ran.code).toBe(1);
    expect(ran.stderr).toBe('feitian: RolledBack: hello 3.0.0 was rolled back: canary node-1: StartFailed: web exited with code 1: boom\n');
    const status = await dayu('status', 'hello');
    expect(status.stdout).toMatch(/3\.0\.0 by alice, rolledBack at .*\ncanary node-1: StartFailed: web exited with code 1: boom\n/);
    expect(status.stdout).toMatch(/node-1 {2}1\.0\.0 .* web {3}1\.0\.0 {2}healthy {2}rolled back: canary node-1/);
    expect(JSON.parse((await dayu('status', 'hello', '--json')).stdout)).toMatchObject({
      application: 'hello',
      rollout: { state: 'rolledBack' },
      instances: [{ node: 'node-1', version: '1.0.0' }, {}, {}],
      silent: [],
    });
    expect((await dayu('status')).stdout).toMatch(/hello +1\.0\.0 × 3 +3\.0\.0 +3\.0\.0 rolledBack/);
    expect(await dayu('watch', 'hello')).toMatchObject({ code: 1, stderr: expect.stringContaining('boom') });
  });

  test('what is refused is refused at once, with a sentence that helps', async () => {
    const refused = async (...args: string[]) => {
      const { code, stderr } = await dayu('deploy', ...args);
      return `${code} ${stderr.trim()}`;
    };
    expect(await refused('hello', '9.0.0')).toBe(
      '1 feitian: UnknownVersion: hello has no version 9.0.0; its versions are 3.0.0, 2.0.0, 1.0.0',
    );
    expect(await refused('nothing', '1.0.0')).toMatch(/^1 feitian: UnknownApplication: there is no application nothing/);
    expect(await refused('hello', '2.0.0', '--nodes', 'node-1,node-7')).toMatch(
      /^1 feitian: UnknownNode: node-7 is not up; the nodes are node-1,/,
    );
    expect(await refused('hello', '2.0.0', '--wave-size', '-1', '--on-failure', 'cry')).toMatch(
      /^2 feitian: InvalidRollout: .*2 problems\n.*waveSize: .*\n.*onFailure: /,
    );
    expect(await refused('hello', '2.0.0', '--bake', 'soon')).toMatch(/^2/);
    expect(await refused(join(dir, 'none.json'))).toMatch(/^2 .*does not exist; give an application and a version/);
  });

  test('a rollout waits for approval, is told of by status, pauses, goes on; a second one is refused', async () => {
    expect((await dayu('deploy', 'hello', '2.0.0', ...quick, '--approval')).code).toBe(0);
    await expect.poll(async () => (await dayu('status', 'hello')).stdout).toMatch(/waiting, wave 1\/3\n/);
    expect(await dayu('deploy', 'hello', '1.0.0', ...quick)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('RolloutInProgress: rollout-hello-'),
    });
    expect(await dayu('resume', 'hello')).toMatchObject({ code: 1, stderr: expect.stringContaining('the rollout is not paused') });
    expect(await dayu('pause', 'hello')).toMatchObject({ code: 0, stdout: expect.stringMatching(/^rollout-hello-\w+: pause\n$/) });
    expect((await dayu('approve', 'hello')).code).toBe(0);
    expect((await dayu('resume', 'hello')).code).toBe(0);
    expect((await dayu('watch', 'hello')).stdout).toContain('done: 3 nodes');
    expect(await dayu('pause', 'hello')).toMatchObject({ code: 1, stderr: expect.stringContaining('no rollout of hello is running') });
  });

  test('rollback takes the one under way back, and else goes to the version before', async () => {
    expect((await dayu('rollback', 'hello', '--wait', '--user', 'bob')).stdout).toMatch(/node-1 .*2\.0\.0 → 1\.0\.0 .*\ndone: 3 nodes\n$/s);
    await dayu('deploy', 'hello', '2.0.0', ...quick, '--approval');
    await expect.poll(async () => (await dayu('status', 'hello')).stdout).toMatch(/waiting, wave 1\/3\n/);
    expect((await dayu('rollback', 'hello')).stdout).toMatch(/: rollback\n$/);
    expect(await dayu('watch', 'hello')).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/rolledBack: 3 nodes \(rolled back on request\)\n$/),
    });
    await dayu('deploy', 'hello', '2.0.0', ...quick, '--approval');
    await expect.poll(async () => (await dayu('status', 'hello')).stdout).toMatch(/waiting, wave 1\/3\n/);
    expect((await dayu('abort', 'hello')).code).toBe(0);
    expect((await dayu('watch', 'hello')).stdout).toMatch(/aborted: 3 nodes/);
    // Half way up: back to what went well last.
    expect((await dayu('rollback', 'hello', '--wait')).stdout).toMatch(/node-1 .*2\.0\.0 → 1\.0\.0 .*\ndone: 3 nodes\n$/s);
  });

  test('rollback of the one under way can wait for its end', async () => {
    await dayu('deploy', 'hello', '2.0.0', ...quick, '--approval');
    await expect.poll(async () => (await dayu('status', 'hello')).stdout).toMatch(/waiting, wave 1\/3\n/);
    expect(await dayu('rollback', 'hello', '--watch')).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/: rollback\n.*rolledBack: 3 nodes \(rolled back on request\)\n$/s),
    });
  });

  test('rollback returns to the configuration that the version had, since a new value may be what is wrong', async () => {
    const placed = async () => {
      const { placements } = JSON.parse((await dayu('status', 'hello', '--json')).stdout) as Application;
      return placements.map(({ node, version, configuration }) => `${node} ${version} ${configuration}`);
    };
    const before = await placed();
    expect((await dayu('deploy', 'hello', '2.0.0', ...quick, '--set', 'MODE=new', '--wait')).code).toBe(0);
    expect(await placed()).not.toEqual(before);
    expect((await dayu('rollback', 'hello', '--wait')).code).toBe(0);
    expect(await placed()).toEqual(before);
  });

  test('a rollout whose workflow was terminated is told of as ended, and rollback goes back all the same', async () => {
    await dayu('deploy', 'hello', '2.0.0', ...quick, '--approval', '--id', 'cut-off');
    await expect.poll(async () => (await dayu('status', 'hello')).stdout).toMatch(/waiting, wave 1\/3\n/);
    await workflows.environment.client.workflow.getHandle('cut-off').terminate('for the test');
    expect((await dayu('status', 'hello')).stdout).toContain('ended without finishing the rollout (terminated)');
    expect(await dayu('pause', 'hello')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('has ended without finishing the rollout'),
    });
    // Temporal forgets workflows some days after their end.
    const { connection, workflow } = workflows.environment.client;
    await connection.workflowService.deleteWorkflowExecution({ namespace: 'default', workflowExecution: { workflowId: 'cut-off' } });
    const known = () =>
      workflow
        .getHandle('cut-off')
        .describe()
        .then(
          () => true,
          () => false,
        );
    await expect.poll(known).toBe(false);
    expect((await dayu('status', 'hello')).stdout).toContain('ended without finishing the rollout (some days ago)');
    expect(await dayu('pause', 'hello')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('has ended without finishing the rollout'),
    });
    expect(await dayu('watch', 'hello')).toMatchObject({ code: 1, stdout: expect.stringContaining('cut-off: 2.0.0') });
    expect((await dayu('rollback', 'hello', '--wait')).stdout).toMatch(/node-1 .*2\.0\.0 → 1\.0\.0 .*\ndone: 3 nodes\n$/s);
  });

  test('split gives versions a share of the requests, and ends', async () => {
    expect((await dayu('split', 'hello')).stdout).toBe('the requests for hello go to all instances\n');
    expect(await dayu('split', 'hello', '2.0.0=10')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('runs on no node, only 1.0.0'),
    });
    await dayu('deploy', 'hello', '2.0.0', ...quick, '--nodes', 'node-1', '--wait');
    const told = '2.0.0 gets 10% of the requests\nthe other versions get 90%\n';
    expect((await dayu('split', 'hello', '2.0.0=10')).stdout).toBe(told);
    expect((await dayu('split', 'hello')).stdout).toBe(told);
    expect((await dayu('split', 'hello', '--end')).stdout).toContain('all instances');
    for (const bad of [['2.0.0'], ['2.0.0=60', '1.0.0=60'], ['2.0.0=1', '--end']])
      expect(await dayu('split', 'hello', ...bad)).toMatchObject({ code: 2 });
    expect((await dayu('deploy', 'hello', '1.0.0', ...quick, '--wait')).stdout).toContain('done');
  });

  test('deploy installs again what a node has lost', async () => {
    instances.delete('node-2');
    const { stdout } = await dayu('deploy', 'hello', '1.0.0', ...quick, '--wait');
    expect(stdout).toMatch(/^node-2 .*healthy\ndone: 3 nodes\n$/m);
    expect(stdout).not.toContain('node-1');
    expect(instances.size).toBe(3);
  });

  test('stop ends all instances, and start brings them back to their nodes', async () => {
    expect((await dayu('stop', 'hello', '--wait')).stdout).toMatch(/node-1 .*1\.0\.0 → \(none\) .*done: 0 nodes\n$/s);
    expect(instances.size).toBe(0);
    const stopped = JSON.parse((await dayu('status', 'hello', '--json')).stdout);
    expect(stopped).toMatchObject({ stopped: true, placements: [{ node: 'node-1', version: '1.0.0' }, {}, {}] });
    expect((await dayu('stop', 'hello', '--wait')).stdout).toMatch(/unchanged/);
    expect((await dayu('logs', 'hello', '-n', '1')).stdout).toBe('stopped\n');
    expect((await dayu('logs', 'hello', '--node', 'node-2')).stderr).toContain('none has left a log');
    expect((await dayu('status', 'hello')).stdout).toContain('It is stopped. To start it: feitian dayu start hello\n');
    expect((await dayu('status')).stdout).toMatch(/hello +\(stopped\)/);
    // A version that does not start leaves the service stopped.
    expect((await dayu('deploy', 'hello', '3.0.0', ...quick, '--wait')).code).toBe(1);
    expect(instances.size).toBe(0);
    expect(JSON.parse((await dayu('status', 'hello', '--json')).stdout)).toMatchObject({ stopped: true });
    expect((await dayu('start', 'hello', '--wait')).stdout).toMatch(/done: 3 nodes\n$/);
    expect([...instances.values()].map(({ version }) => version)).toEqual(['1.0.0', '1.0.0', '1.0.0']);
    expect(JSON.parse((await dayu('status', 'hello', '--json')).stdout).stopped).toBeUndefined();
  });

  test('scale sets a rule, from options or a document, until a number is given', async () => {
    const package_ = join(packages, 'shop');
    await mkdir(package_, { recursive: true });
    const descriptor = { name: 'shop', version: '1.0.0', roles: { web: { command: ['true'], instances: 1 } } };
    await writeFile(join(package_, 'dayu.json'), JSON.stringify(descriptor));
    await dayu('pack', package_);
    await dayu('deploy', 'shop', '1.0.0', ...quick, '--wait');
    const files = ['scale', 'shop', '--rule', 'files', '--pattern', '/inbox/*', '--target', '10', '--min', '0'] as const;
    const told = 'web: 0 to 5 instances, one for 10 files /inbox/*; fewer after 5 min 00 s\n';
    expect(await dayu(...files, '--max', '5')).toMatchObject({ code: 0, stdout: told });
    expect(await dayu(...files)).toMatchObject({ code: 2, stderr: expect.stringContaining('rules.web.max: is missing') });
    expect(await dayu(...files, '--max', '5', '--role', 'db')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('has no role db'),
    });
    expect((await dayu('scale', 'shop', '2')).stderr).toContain('the rule for web has ended');
    const file = join(dir, 'rules.json');
    const rule = { by: 'files', pattern: '/inbox/*', target: 10, min: 0, max: 5 };
    await writeFile(file, JSON.stringify({ application: 'shop', rules: { web: rule } }));
    expect((await dayu('scale', file)).stdout).toBe(told);
    expect((await dayu('scale', 'shop', '--rule', 'none')).stdout).toContain('no rule');
    expect(await dayu('scale', 'shop')).toMatchObject({ code: 2, stderr: expect.stringContaining('with numbers or --rule') });
  });

  test('scale and rollback of an app show the rollout until it has ended, so that the next one can begin', async () => {
    const app = (...args: string[]): Promise<Ran> => runVerbs([registerApp], ['app', ...args, '--dir', dir]);
    expect(await app('rollback', 'hello', '--to', '2.0.0')).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/done: 3 nodes\n$/),
      stderr: expect.stringContaining('node-3 healthy'),
    });
    expect(await app('rollback', 'hello', '--to', '1.0.0')).toMatchObject({ code: 0 });
    const { stdout } = await app('scale', 'shop', '2', '--json');
    expect(JSON.parse(stdout)).toMatchObject({ id: expect.any(String), runId: expect.any(String), result: { outcome: 'unchanged' } });
  });

  test('remove stops it on all nodes, and it can be deployed again', async () => {
    const { stdout } = await dayu('remove', 'hello', '--user', 'bob');
    expect(stdout).toMatch(/node-1 .*1\.0\.0 → \(none\) .*removed.*\nremoved: 3 nodes\n$/s);
    expect(JSON.parse((await dayu('status', 'hello', '--json')).stdout)).toMatchObject({
      placements: [],
      instances: [],
      rollout: { state: 'removed', user: 'bob' },
    });
    expect((await dayu('remove', 'hello')).stdout).toBe('removed: 0 nodes\n');
    expect(await dayu('remove', 'nobody')).toMatchObject({ code: 1, stderr: expect.stringContaining('UnknownApplication') });
    expect((await dayu('deploy', 'hello', '1.0.0', ...quick, '--wait')).stdout).toContain('done: 3 nodes');
  });

  test('upgrade says what it does before the check begins, which can take a while', async () => {
    const { code, stdout, stderr } = await feitian(['upgrade', '--check', '--dir', dir]);
    // On a busy host, Temporal may answer late.
    expect([code, stderr.replace(/^feitian: waiting for Temporal .*\n/, '')]).toEqual([0, '']);
    expect(stdout).toMatch(/^(compiling .*\n)?checking whether \S+ can continue the running workflows\n\S+ can continue all \d+ running/);
  });

  test('prune removes old releases and their packages, but none that runs or that a rollback needs', async () => {
    const digestOf = async (version: string): Promise<string> => {
      const { releases } = JSON.parse((await dayu('status', 'hello', '--json')).stdout) as Application;
      return releases.find((each) => each.version === version)?.digest ?? 'none';
    };
    const bad = join(packages, '0.0.1');
    await mkdir(bad);
    await writeFile(join(bad, 'dayu.json'), JSON.stringify({ name: 'hello', version: '0.0.1', roles: { web: { command: ['false'] } } }));
    await dayu('pack', bad);
    const digest = await digestOf('3.0.0');
    const packagesIn = async () => (await runVerbs([registerFs], ['fs', 'ls', '/.dayu/packages', '--dir', dir])).stdout;
    expect(await packagesIn()).toContain(digest);
    expect(await dayu('prune', 'hello', '--keep', '1')).toMatchObject({ code: 0, stdout: 'removed 3.0.0\n', stderr: '' });
    expect([await digestOf('3.0.0'), await digestOf('1.0.0')]).toEqual(['none', expect.stringMatching(/^[0-9a-f]{64}$/)]);
    expect(await packagesIn()).not.toContain(digest);
    expect(await dayu('deploy', 'hello', '3.0.0')).toMatchObject({ code: 1, stderr: expect.stringContaining('UnknownVersion') });
    expect((await dayu('prune', 'hello', '--keep', '1')).stdout).toBe('hello has no old releases\n');
    expect(await dayu('prune', 'hello', '--keep', '0')).toMatchObject({ code: 2 });
  });

  test('history tells all of it, newest first', async () => {
    const { stdout } = await dayu('history', 'hello', '--limit', '200');
    expect(stdout).toMatch(/^time +kind +what happened\n/);
    expect(stdout).toMatch(/rollout of 3\.0\.0 ended: rolledBack: canary node-1: StartFailed/);
    expect(stdout).toMatch(/configuration 1 by alice: sets B, GREETING/);
    expect(stdout.trimEnd().split('\n').at(-1)).toContain('1.0.0 was registered');
    expect(JSON.parse((await dayu('history', 'hello', '--limit', '2', '--json')).stdout)).toHaveLength(2);
  });
});
