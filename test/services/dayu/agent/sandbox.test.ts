import { chmod, mkdir, mkdtemp, readdir, readFile, rm, stat, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { silentLogger } from '../../../../services/base/log.ts';
import { runProgram } from '../../../../services/base/run-program.ts';
import { runningProcesses } from '../../../../services/base/running-processes.ts';
import { withPinned } from '../../../../services/base/untrusted-files.ts';
import { applicationPaths, servicesDirectory } from '../../../../services/dayu/agent/paths.ts';
import { startDayuAgent } from '../../../../services/dayu/agent/server.ts';
import { type Deployment, descriptorSchema } from '../../../../services/dayu/contract.ts';
import { builtInProblem } from '../../../../services/dayu/core/built-in-roles.ts';
import { descriptorOf as guestDescriptor } from '../../../../services/ecs/core/service.ts';
import { descriptorOf as databaseDescriptor } from '../../../../services/rds/core/service.ts';
import { lacksMounts } from '../../../helpers/requirements.ts';
import { lacksFirewall, listen, reachableAs } from '../../sandbox/connect-as.ts';
import { type AgentUnderTest, control, startAgentUnderTest } from './agent-under-test.ts';

test("only Feitian's own built-in roles are accepted", () => {
  const record = { name: 'shop', id: 'a1', cpu: 1, memoryMiB: 512 } as never;
  const problemOf = (given: object, values = {}) => {
    const descriptor = descriptorSchema.parse(given);
    return builtInProblem({ release: { application: descriptor.name, descriptor }, configuration: { values } } as Deployment);
  };
  const database = databaseDescriptor(record);
  expect([problemOf(database), problemOf(guestDescriptor(record))]).toEqual([undefined, undefined]);
  expect(problemOf(database, { NODE_OPTIONS: 'x' })).toContain('remove NODE_OPTIONS');
  const changes = [
    { command: ['rds', 'keep', 'other', 'a1'] },
    { environment: { PATH: '.' } },
    { health: { command: ['true'] } },
    { builtIn: undefined },
  ];
  for (const change of changes)
    expect(problemOf({ ...database, roles: { postgres: { ...database.roles.postgres, ...change } } })).toBeDefined();
});

describe.skipIf(lacksMounts() || lacksFirewall())('a service on a secure node', () => {
  const SCRIPT = `echo $(id -un) $(id -gn) >>"$VOLUME_DATA/starts"; test -e /proc/1 || echo alone >>/dev/stdout
    [ "$(id -u)" = 0 ] || { touch in-release ~/in-home /tmp/in-tmp; setsid sleep 600 & }
    trap 'echo stopped; exit' TERM; touch "$TMPDIR/ready"; sleep 600 & wait`;
  let node: AgentUnderTest;
  let deployment: Deployment;
  let closed: number;
  let uid: number;
  const paths = () => applicationPaths(servicesDirectory(node.config.dataDir), 'hello');
  const inVolume = (name: string): string => join(paths().volumes('web'), '1', 'data', name);
  const reachable = () => reachableAs({ uid, gid: uid }, [`127.0.0.1:${closed}`]);
  const startSecure = async (): Promise<void> => {
    const options = { log: silentLogger, firewall: { closed: [{ host: 'localhost', ports: `${closed}` }] } };
    node.agent = await startDayuAgent({ ...node.config, isSecure: true, useSandbox: true }, options);
  };

  beforeAll(async () => {
    const dataDir = await mkdtemp('/var/tmp/feitian-test-');
    await chmod(dataDir, 0o711);
    node = await startAgentUnderTest({ dataDir });
    await node.cluster.cluster.nuwa.register('tubo', 'n1', { address: 'tcp://127.0.0.1:1' });
    closed = (await listen()).port;
    const health = { command: ['sh', '-c', 'touch "$TMPDIR/checked"; test -e "$TMPDIR/ready"'], timeoutMs: 30_000 };
    deployment = await node.version('1', { role: { command: ['sh', '-c', SCRIPT], ports: {}, health, volumes: { data: {} } } });
  });
  afterAll(async () => {
    await node.stop();
    await rm(node.config.dataDir, { recursive: true });
  });

  test('moves into the sandbox with its volume, and so does its health command', async () => {
    await node.deploy(deployment);
    await node.agent.detach();
    await startSecure();
    const [instance] = await node.deploy(deployment);
    ({ uid } = await stat(`/proc/${instance!.pid}`));
    expect(await readFile(inVolume('starts'), 'utf8')).toBe('root root\nservice service\n');
    expect(await readFile(paths().log('web'), 'utf8')).toBe('stopped\nalone\n');
    expect(await readdir(paths().tmp('web'))).toEqual(['checked', 'in-home', 'in-tmp', 'ready']);
    expect(await stat(join(paths().tmp('web'), 'checked'))).toMatchObject({ uid });
  });

  test("has files that no other user reads, and can't read the agent's", async () => {
    const readAs = (id: number, file: string) => runProgram('cat', [file], { uid: id, gid: id, cwd: '/', timeoutMs: 30_000 });
    await expect(readAs(uid + 1, inVolume('starts'))).rejects.toThrow('Permission denied');
    for (const file of [paths().stateFile, paths().secretKeyFile]) await expect(readAs(uid, file)).rejects.toThrow('Permission denied');
  });

  test('keeps running behind the firewall while Tubo restarts', async () => {
    const [before] = await node.deploy(deployment);
    await node.agent.detach();
    expect(await reachable()).toEqual([]);
    await startSecure();
    expect(await node.deploy(deployment)).toMatchObject([{ pid: before!.pid }]);
  });

  test("can't claim to be a part of Feitian", async () => {
    await expect(node.deploy(await node.version('2', { role: { builtIn: true, command: ['--version'] } }))).rejects.toThrow(
      'remove "builtIn"',
    );
  });

  test("can't lead the copy of its volume through a link", async () => {
    await mkdir(inVolume('real'));
    await symlink(paths().root, inVolume('swapped'));
    const found = async (): Promise<boolean> => true;
    expect(await withPinned(inVolume('real'), 'directory', found)).toBe(true);
    expect(await withPinned(inVolume('swapped'), 'directory', found)).toBeUndefined();
    expect(await withPinned(inVolume('swapped/state.json'), 'file', found)).toBeUndefined();
  });

  test('gets its volume back from Pangu, and leaves no process or rule behind', async () => {
    await node.agent.remove('hello', control);
    await rm(paths().volumes('web'), { recursive: true });
    await node.deploy(deployment);
    expect(await readFile(inVolume('starts'), 'utf8')).toBe('root root\nservice service\nservice service\n');
    await node.agent.stop();
    expect(await reachable()).toHaveLength(1);
    const memory = async () => Promise.all((await runningProcesses()).filter((each) => each.uid === uid).map((each) => each.memoryKiB()));
    await expect.poll(async () => (await memory()).filter((kib) => kib > 0), { timeout: 30_000 }).toEqual([]);
  });
});
