import { execFile, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { deleteClusterData } from '../../../infra/cluster/launch.ts';
import type { TestCluster } from '../../helpers/cluster.ts';
import { COMMAND } from '../../infra/feitian.ts';
import { commandsOf } from '../../services/ecs/commands.ts';
import { until } from '../../services/rds/hosts.ts';

/** A bridge changes the routes of its computer. So this cluster runs in a network namespace without any way out, and only takes the image of the other one. */
export const ecsBridgeSuite = (cluster: () => TestCluster) =>
  test('with a bridge, a job reaches a guest at its address, also after the bridge was killed or its device removed', async () => {
    const place = dirname(cluster().dir);
    const [dir, image, job] = ['bridged', 'debian.raw', 'job.json'].map((name) => join(place, name)) as [string, string, string];
    await commandsOf(cluster).feitian('fs', 'get', '/.ecs/images/debian', image);
    const space = spawn('unshare', ['--net', 'sh', '-c', 'ip link set lo up; echo; read -r _']);
    await once(space.stdout, 'data');
    const enter = [`--target=${space.pid}`, '--net'];
    const inside = async (...command: string[]): Promise<string> =>
      (await promisify(execFile)('nsenter', [...enter, ...command], { env: { ...process.env, FEITIAN_DIR: dir } })).stdout;
    const feitian = (...args: string[]): Promise<string> => inside(process.execPath, COMMAND, ...args);
    onTestFinished(async () => {
      await feitian('down');
      space.stdin.end();
      await deleteClusterData(dir);
    }, 120_000);

    await feitian('up', '--ecs-bridge', '--together', '--nodes', '1', '--nuwa-servers', '1', '--cpu-per-node', '4', '--no-monitoring');
    await feitian('ecs', 'image', 'add', 'debian', image);
    await feitian('ecs', 'create', 'dev', '--container');
    const GREET = 'head -1 </dev/tcp/10.99.0.2/22';
    const greeting = (): Promise<string> => inside('timeout', '20', 'bash', '-c', GREET);
    await expect(greeting()).rejects.toThrow('Connection refused');

    expect(await feitian('ecs', 'allow', 'nodes', 'dev:22')).toBe('nodes may reach dev:22, at 10.99.0.2:22\n');
    const tasks = { greet: { instances: 1, run: { command: ['bash', '-c', GREET] } } };
    const pipes = [{ source: { accessPoint: 'greet:output' }, destination: { filePattern: 'pangu://local/greeting/' } }];
    await writeFile(job, JSON.stringify({ name: 'greet', tasks, pipes }));
    await feitian('job', 'submit', job, '--wait');
    expect(await feitian('fs', 'cat', '/greeting/part-*')).toMatch(/^SSH-2\.0-OpenSSH/);

    const { processes } = JSON.parse(await readFile(join(dir, 'cluster.json'), 'utf8'));
    const device = (): string => execFileSync('nsenter', [...enter, 'ip', '-oneline', 'link'], { encoding: 'utf8' });
    const before = device();
    process.kill(processes.find(({ role }: { role: string }) => role === 'ecs-bridge').pid, 'SIGKILL');
    await until('another bridge', async () => device() !== before && (await greeting()));
    await inside('ip', 'link', 'delete', 'feitian');
    await until('a new device', greeting);

    await feitian('ecs', 'deny', 'nodes', 'dev:22');
    await expect(greeting()).rejects.toThrow('Connection refused');
    await feitian('down');
    expect(device()).not.toContain('feitian');
  });
