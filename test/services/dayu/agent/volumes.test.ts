import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { compiledTestProgram } from '../../../../infra/bin/compile.mjs';
import { silentLogger } from '../../../../services/base/log.ts';
import { processStartTime } from '../../../../services/base/process.ts';
import { type RunningAgent, startDayuAgent } from '../../../../services/dayu/agent/server.ts';
import { parseVolumeSet, takeVolumeSet } from '../../../../services/dayu/agent/volume-sets.ts';
import { dayuAgentService, type Instance } from '../../../../services/dayu/agent-contract.ts';
import type { Deployment } from '../../../../services/dayu/contract.ts';
import type { VolumeSet } from '../../../../services/dayu/core/volumes.ts';
import { joinCluster } from '../../../../services/nuwa/client.ts';
import { askKeeper, KEEPER, type Kept } from '../../../helpers/keeper-service.ts';
import { type AgentUnderTest, control, startAgentUnderTest } from './agent-under-test.ts';

const WAIT = { timeout: 60_000 };

let node: AgentUnderTest;
/** What makes a node count as up: the registration of its Tubo. */
const tubos = new Map<string, Awaited<ReturnType<typeof joinCluster>>>();

beforeAll(async () => {
  node = await startAgentUnderTest();
  for (const id of ['n1', 'n2']) await comeUp(id);
});
afterAll(async () => {
  for (const { leave } of tubos.values()) await leave();
  await node?.stop();
});

async function comeUp(id: string): Promise<void> {
  const { cluster, nuwa } = node.config;
  const member = await joinCluster({ cluster, nuwa, creator: `tubo on ${id}` });
  await member.nuwa.register('tubo', id, { address: 'tcp://127.0.0.1:1', node: id });
  tubos.set(id, member);
}
async function goDown(id: string): Promise<void> {
  await tubos.get(id)!.leave();
  tubos.delete(id);
}

/** A version whose one role has a volume. Each test has a role of its own, and so volumes of its own. */
async function keeper(role: string, version: string, { copyEveryMs = 60_000, copies = true } = {}): Promise<Deployment> {
  const deployment = await node.version(version, {
    role: { command: ['node', 'keeper.mjs'], health: { http: { port: 'http' } }, volumes: { data: { copyEveryMs, copies } } },
    files: { 'keeper.mjs': KEEPER },
  });
  const { descriptor } = deployment.release;
  return { ...deployment, release: { ...deployment.release, descriptor: { ...descriptor, roles: { [role]: descriptor.roles.web! } } } };
}
const ask = async (role: string, name: string, line?: string): Promise<Kept> => askKeeper((await node.entry(role, name))!.address, line);
const setOf = async (role: string): Promise<VolumeSet> =>
  parseVolumeSet((await node.cluster.cluster.nuwa.get(`/dayu/volumes/hello/${role}/1`)).value);
const alive = async (pid: number): Promise<boolean> => (await processStartTime(pid)) !== undefined;

const configOf = (id: string) => ({ ...node.config, node: { id, rack: 'r1' }, dataDir: join(node.directory, id) });
const startAgent = (id: string): Promise<RunningAgent> => startDayuAgent(configOf(id), { log: silentLogger });
/** An agent in a process of its own, which runs the deployment when this resolves. @returns a function that kills it */
async function killableAgent(id: string, deployment: Deployment): Promise<() => Promise<void>> {
  const program = await compiledTestProgram(new URL('run-agent.ts', import.meta.url));
  const args = [program, JSON.stringify(configOf(id)), JSON.stringify(deployment)];
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  await once(createInterface({ input: child.stdout }), 'line');
  return async () => {
    child.kill('SIGKILL');
    await once(child, 'exit');
  };
}
const packsOf = async (volume: string): Promise<number> => (await node.cluster.pangu.glob(`/.dayu/volumes/hello/${volume}/*.pack`)).length;
const deployOn = (agent: RunningAgent, deployment: Deployment): Promise<Instance[]> =>
  agent.deploy(deployment, { ...control, healthyWithinMs: 60_000 });

test('a volume survives the end of its process, a new version, and a removal with a new deployment', async () => {
  await node.deploy(await keeper('web', '1.0.0'));
  const { directory, pid } = await ask('web', 'n1', 'first');
  expect(directory).toBe(join(node.config.dataDir, 'services/hello/volumes/web/1/data'));
  process.kill(pid, 'SIGKILL');
  await expect.poll(async () => (await node.entry())?.pid ?? pid, WAIT).not.toBe(pid);
  expect(await ask('web', 'n1', 'second')).toMatchObject({ lines: ['first', 'second'], directory });

  const two = await keeper('web', '2.0.0');
  await node.deploy(two);
  expect(await ask('web', 'n1', 'third')).toMatchObject({ lines: ['first', 'second', 'third'], directory, version: '2.0.0' });

  await node.agent.remove('hello', control);
  expect(await setOf('web')).toMatchObject({
    node: 'n1',
    inUse: false,
    copies: { data: { files: 1, bytes: 'first\nsecond\nthird\n'.length } },
  });
  await node.deploy(two);
  expect(await ask('web', 'n1')).toMatchObject({ lines: ['first', 'second', 'third'], directory });
  await node.agent.remove('hello', control);
});

test('a volume without copies stays on its node, and nothing of it is in Pangu', async () => {
  const deployment = await keeper('local', '1.0.0', { copies: false });
  await node.deploy(deployment);
  await ask('local', 'n1', 'first');
  await node.agent.remove('hello', control);
  expect([(await setOf('local')).copies, await packsOf('local/1/data')]).toEqual([{}, 0]);
  await node.deploy(deployment);
  expect(await ask('local', 'n1')).toMatchObject({ lines: ['first'] });
  await node.agent.remove('hello', control);
});

test('each instance has a volume of its own, and gets it back', async () => {
  const deployment = { ...(await keeper('pair', '1.0.0')), instances: { pair: 2 } };
  await node.deploy(deployment);
  const [one, two] = [await ask('pair', 'n1', 'of one'), await ask('pair', 'n1.2', 'of two')];
  expect(one.directory).not.toBe(two.directory);
  await node.deploy(deployment, { startedBeforeMs: Date.now() });
  expect((await ask('pair', 'n1')).lines).toEqual(['of one']);
  expect((await ask('pair', 'n1.2')).lines).toEqual(['of two']);
  await node.agent.remove('hello', control);
});

test('a process that outlives its agent keeps its volume, and the next agent goes on copying it', async () => {
  const kill = await killableAgent('n2', await keeper('log', '1.0.0', { copyEveryMs: 1_000 }));
  const { address } = (await node.entry('log', 'n2'))!;
  const { pid } = await askKeeper(address, 'before');
  await kill();
  const next = await startAgent('n2');
  expect(await askKeeper(address, 'after')).toMatchObject({ pid, lines: ['before', 'after'] });
  await expect.poll(async () => (await setOf('log')).copies.data?.bytes, WAIT).toBe('before\nafter\n'.length);
  // A node that stops keeps the volume, and starts the instance with it.
  await next.stop();
  expect(await setOf('log')).toMatchObject({ node: 'n2', inUse: true, generation: 1 });
  const last = await startAgent('n2');
  await expect.poll(async () => (await node.entry('log', 'n2'))?.pid ?? pid, WAIT).not.toBe(pid);
  expect((await ask('log', 'n2')).lines).toEqual(['before', 'after']);
  await last.remove('hello', control);
  await last.stop();
});

test('an instance waits for the volume of a node that was away for a moment, and gets everything', async () => {
  const deployment = await keeper('flap', '1.0.0');
  const [first, second] = [await startAgent('n2'), await startAgent('n3')];
  await comeUp('n3');
  await deployOn(first, deployment);
  await ask('flap', 'n2', 'before');
  // It was away for long enough that its instance is started elsewhere, and does not know yet.
  await goDown('n2');
  await comeUp('n2');
  const deploying = deployOn(second, deployment);
  const messages = async (): Promise<(string | undefined)[]> => {
    const { instances } = await node.cluster.cluster.kuafu.service(dayuAgentService, second.address).instances({});
    return instances.map(({ message }) => message);
  };
  await expect.poll(messages, WAIT).toEqual(['waits for volume flap/1, with which n2 has just come back']);
  await ask('flap', 'n2', 'after');
  await first.remove('hello', control);
  await deploying;
  expect((await ask('flap', 'n3')).lines).toEqual(['before', 'after']);
  await second.remove('hello', control);
  await goDown('n3');
  await Promise.all([first.stop(), second.stop()]);
});

test('no two instances take the same volume, however many start at once', async () => {
  const { nuwa } = node.cluster.cluster;
  const take = (instance: string) =>
    takeVolumeSet({
      ...{ nuwa, application: 'hello', role: 'many', node: 'n1', instance, directories: new Map(), signal: control.signal },
      ...{ onWait: () => {}, log: silentLogger },
    });
  const taken = await Promise.all(Array.from({ length: 12 }, (_, i) => take(`many.${i}`)));
  expect(taken.map(({ held }) => held.number).sort((a, b) => a - b)).toEqual(Array.from({ length: 12 }, (_, i) => i + 1));
  for (const { held } of taken) held.leave();
});

test('of a lost node, the instance elsewhere gets the last copy; when the node comes back, its directory counts no more', async () => {
  const deployment = await keeper('db', '1.0.0', { copyEveryMs: 1_000 });
  const kill = await killableAgent('n2', deployment);
  const { address } = (await node.entry('db', 'n2'))!;
  const { pid, directory } = await askKeeper(address, 'copied');
  await expect.poll(async () => (await setOf('db')).copies.data?.bytes, WAIT).toBe('copied\n'.length);

  // The node is cut off in the middle of a copy: its agent is gone, but the process goes on.
  const large = randomBytes(16 * 1024 * 1024);
  await writeFile(join(node.directory, 'large'), large);
  await rename(join(node.directory, 'large'), join(directory, 'large'));
  await expect.poll(() => packsOf('db/1/data'), { ...WAIT, interval: 1 }).toBeGreaterThan(1);
  await kill();
  await goDown('n2');
  expect((await askKeeper(address, 'too late')).lines).toEqual(['copied', 'too late']);

  const other = await startAgent('n3');
  await comeUp('n3');
  await deployOn(other, deployment);
  expect(await ask('db', 'n3', 'on n3')).toMatchObject({ lines: ['copied', 'on n3'], node: 'n3' });
  expect(await setOf('db')).toMatchObject({ node: 'n3', generation: 2, inUse: true });
  const restored = await readFile(join((await ask('db', 'n3')).directory, 'large')).catch(() => undefined);
  expect(restored === undefined || restored.equals(large)).toBe(true);

  await comeUp('n2');
  const back = await startAgent('n2');
  await expect.poll(() => alive(pid), WAIT).toBe(false);
  const aside = directory.replace('/db/1/', '/db/1.old/');
  await expect.poll(() => readFile(join(aside, 'lines'), 'utf8').catch(() => ''), WAIT).toBe('copied\ntoo late\n');
  await back.remove('hello', control);
  expect((await ask('db', 'n3')).lines).toEqual(['copied', 'on n3']);

  // In good order, nothing is lost on the way back.
  await ask('db', 'n3', 'last');
  await other.remove('hello', control);
  await deployOn(back, deployment);
  expect(await ask('db', 'n2')).toMatchObject({ lines: ['copied', 'on n3', 'last'], directory });
  await back.remove('hello', control);
  await Promise.all([back.stop(), other.stop()]);
});
