import { createHash } from 'node:crypto';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { runProgram } from '../../../services/base/run-program.ts';
import { runningProcesses } from '../../../services/base/running-processes.ts';
import { probeAccessTimes } from '../../../services/fuxi/tubo/file-reads.ts';
import { installationPaths, sandboxProblem } from '../../../services/sandbox/client.ts';
import { METADATA_NETWORKS } from '../../../services/sandbox/contract.ts';
import { resultOf } from '../../helpers/cluster.ts';
import { lacks } from '../../helpers/requirements.ts';
import type { SecureCluster } from '../../helpers/secure-cluster.ts';
import { writeFiles } from '../../services/libraries/tiny-packages.ts';
import { connectCommand, lacksFirewall, reachableAs } from '../../services/sandbox/connect-as.ts';

const canSandbox = (await sandboxProblem(installationPaths())) === undefined;
const lacksSandbox = (): boolean => lacksFirewall() || lacks('a checkout that all users may read', canSandbox);

async function directoryWith(name: string, content: string): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-test-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  await writeFile(join(directory, name), content);
  return directory;
}

export const secureSandboxSuite = (secure: () => SecureCluster) =>
  describe('sandbox', () => {
    async function asAnn(...args: string[]): Promise<string> {
      const { code, stdout, stderr } = await secure().ann.feitian(...args);
      expect(code, stdout + stderr).toBe(0);
      return stdout;
    }

    test.skipIf(lacksSandbox() || lacks('python3'))(
      "a member's repository runs, and an edit of its README changes nothing",
      { timeout: 300_000 },
      async () => {
        const directory = await directoryWith('README.md', 'Shop');
        const orders = 'orders: { run: { python: src/shop/extract.py#orders }, network: false }';
        writeFiles(directory, {
          'pyproject.toml': '[project]\nname = "shop"\nversion = "1"\n',
          'src/shop/__init__.py': 'RATE = 7',
          'src/shop/extract.py': "from shop import RATE\ndef orders(): return [{'amount': RATE}, {'amount': 5}]",
          'sql/totals.sql': 'select sum(amount) as total from orders',
          'jobs/nightly.yaml': `name: nightly\nproject: ..\ntasks:\n  ${orders}\n  totals: { run: { sql: sql/totals.sql }, result: true }`,
        });
        const submit = async (id: string) => {
          await asAnn('job', 'submit', join(directory, 'jobs/nightly.yaml'), '--id', id, '--wait');
          return resultOf(secure().temporal.workflow.getHandle(id));
        };
        expect((await submit('repository-1')).values).toEqual({ totals: [{ total: 12 }] });
        writeFiles(directory, { 'README.md': 'The shop' });
        const { tasks } = await submit('repository-2');
        if ((await probeAccessTimes(directory)) !== 'nothing') expect(tasks.orders!.skipped).toBe(1);
      },
    );

    /** Asks the kernel, because some ports are random. */
    async function listenersOf(role: string): Promise<string[]> {
      const { pid } = (await secure().cluster.refresh()).processes.find((each) => each.role === role)!;
      const { stdout } = await runProgram('ss', ['-Hltnp'], { timeoutMs: 30_000 });
      return stdout.split('\n').flatMap((line) => (line.includes(`pid=${pid},`) ? line.split(/\s+/)[3]! : []));
    }

    test.skipIf(lacksSandbox() || lacks('ss'))('jobs and services reach the entrances, and nothing behind them', async () => {
      const { temporal, sql, router, oss, ots, nuwa } = secure().cluster.info;
      const open = [temporal.address, sql!.address, router!.http, new URL(oss!.endpoint).host, new URL(ots!.endpoint).host];
      const server = await listenersOf('temporal');
      const all = [...open, ...server, ...(await listenersOf('postgres')), ...nuwa.zookeeper];
      expect(server.length).toBeGreaterThan(4);
      expect(await reachableAs({ uid: 0, gid: 0 }, all)).toEqual(all);
      expect(await reachableAs({ uid: 65_534, gid: 65_534 }, server)).toEqual([]);

      const command = connectCommand(all);
      const job = await secure().submit({ name: 'reach', tasks: { reach: { run: { command }, output: '/reach' } } });
      const roles = { main: { command: ['sleep', '600'], instances: 1, health: { command: ['true'], timeoutMs: 30_000 } } };
      await asAnn('dayu', 'pack', await directoryWith('dayu.json', JSON.stringify({ name: 'boxed', version: '1', roles })));
      await asAnn('dayu', 'deploy', 'boxed', '1', '--bake', '0s', '--wait');
      expect(await asAnn('dayu', 'exec', 'boxed', '--', ...command)).toBe(`${open.join('\n')}\n`);
      await job.result();
      expect(String(await secure().pangu.readFile('/reach/part-00000'))).toBe(`${open.join('\n')}\n`);
    });

    test.skipIf(lacksSandbox())('the rules of jobs and of services close the metadata services', async () => {
      const nft = async (command: string): Promise<string> => (await runProgram('nft', [command], { timeoutMs: 30_000 })).stdout;
      const owner = createHash('sha256').update(join(secure().dir, 'nodes/node-1/tubo')).digest('hex').slice(0, 16);
      const tables = (await nft('list tables')).split('\n').filter((line) => line.includes(owner));
      expect(tables).toHaveLength(2);
      for (const table of tables) {
        const closed = (await nft(`list ${table}`)).match(/(?<=daddr )\S+(?= goto closed_network)/g);
        expect(closed).toEqual(METADATA_NETWORKS);
      }
    });

    test("a member's pipeline runs in a process without keys, which is replaced when it dies", async () => {
      const code = "import { sql } from 'feitian/pipeline'; export const boxed = () => sql`select 6 * 7007`.value();";
      await asAnn('pipeline', 'deploy', join(await directoryWith('boxed.ts', code), 'boxed.ts'));
      if (canSandbox) {
        const host = Number(await readFile(join(secure().dir, 'nodes/node-1/tubo/services/pipeline-boxed/run/worker.pid'), 'utf8'));
        const worker = (await runningProcesses()).find(({ group, uid }) => group === host && uid !== 0)!;
        expect(await readFile(`/proc/${worker.pid}/environ`, 'utf8')).not.toMatch(/BUILT_IN|IDENTITY/);
        process.kill(worker.pid, 'SIGKILL');
      }
      expect(await asAnn('pipeline', 'start', 'boxed', '--wait', '--json')).toContain('42042');
      await asAnn('pipeline', 'remove', 'boxed');
    });

    test.skipIf(lacksSandbox())("of the cluster's files, other users can read only public certificates", async () => {
      // Sandboxes read installed libraries. Their directories have random names, so it is enough that nobody can list those.
      const find = "find . -path '*/tubo/libraries' -prune -print0 -o -type f -print0";
      const script = `${find} | setpriv --reuid 65534 --regid 65534 --clear-groups xargs -0 sh -c 'for f; do [ ! -r "$f" ] || echo "$f"; done' sh`;
      const { stdout } = await runProgram('sh', ['-c', script], { cwd: secure().dir, timeoutMs: 60_000 });
      expect(stdout.split('\n').filter((file) => !/^$|^\.\/(ca(-bundle)?\.pem|\.gitignore)$/.test(file))).toEqual([]);
    });
  });
