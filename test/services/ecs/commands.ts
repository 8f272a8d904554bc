import { readdirSync, readFileSync } from 'node:fs';
import { expect } from 'vitest';
import { type GuestStatus, guestStatus } from '../../../infra/cli/ecs/status.ts';
import { Guests, Keepers } from '../../../services/ecs/client.ts';
import type { KeeperStatus } from '../../../services/ecs/keeper-contract.ts';
import type { TestCluster } from '../../helpers/cluster.ts';
import { feitian, startFeitian } from '../../infra/feitian.ts';
import { until } from '../rds/hosts.ts';

/** Counts in a file, and prints each number once it is synced. */
const COUNT = `perl -MIO::Handle -e '$| = 1; open F, ">", "/root/count"; system "sync -f /"; for (1 .. 1e9) { syswrite F, "$_\\n"; F->sync or die; print "$_\\n" }'`;

/** `feitian ecs …` in a cluster, and ways to inspect its guests. */
export function commandsOf(cluster: () => TestCluster) {
  const run = (args: string[]) => feitian(args, { FEITIAN_DIR: cluster().dir, npm_command: '' });
  /** Must succeed. @returns its output */
  const succeed = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await run(args);
    expect(code, stderr).toBe(0);
    return stdout.trim();
  };
  const record = (name: string) => new Guests(cluster().nuwa).get(name);
  const keeper = async (name: string): Promise<KeeperStatus | undefined> => await new Keepers(cluster()).status(await record(name));
  return {
    feitian: succeed,
    ecs: (...args: string[]): Promise<string> => succeed('ecs', ...args),
    ssh: (name: string, command: string): Promise<string> => succeed('ecs', 'ssh', name, '--', command),
    /** Must fail. @returns the message */
    async refused(...args: string[]): Promise<string> {
      const { code, stderr } = await run(['ecs', ...args]);
      expect(code, stderr).not.toBe(0);
      return stderr.slice(Math.max(0, stderr.indexOf('feitian: ')));
    },
    record,
    keeper,
    status: async (name: string): Promise<GuestStatus> =>
      await guestStatus({ ...cluster(), cluster: cluster().cluster.info }, await record(name), cluster().dir),
    bootOf: async (name: string): Promise<string> => (await until(`the keeper of ${name}`, () => keeper(name))).boot!.id,
    /** Waits until a later boot than this one accepts a login. */
    async untilBootedAgain(name: string, boot: string): Promise<void> {
      const isAgain = (status: KeeperStatus | undefined): boolean => status?.state === 'running' && status.boot?.id !== boot;
      await until(`${name} to boot again`, async () => isAgain(await keeper(name)), 300_000);
    },
    /** Lets the guest count in /root/count. Resolves when it has synced some numbers. */
    async startCounting(name: string) {
      const { child, ended, said } = startFeitian(['ecs', 'ssh', name, '--', COUNT], { FEITIAN_DIR: cluster().dir });
      let printed = '';
      child.stdout!.on('data', (text) => (printed = (printed + text).slice(-40)));
      await Promise.race([said(/^20$/m), ended.then(({ stderr }) => Promise.reject(new Error(stderr)))]);
      const synced = (): number => Number(printed.split('\n').at(-2));
      return { synced, ended, stop: () => Promise.all([child.kill(), ended]).then(synced) };
    },
  };
}

/** Checks that a file of `startCounting` has all numbers up to `synced`. */
export function expectCounted(text: string, synced: number): void {
  expect(synced).toBeGreaterThanOrEqual(20);
  expect(text.split('\n').slice(0, synced).join()).toBe(Array.from({ length: synced }, (_, i) => i + 1).join());
}

interface Process {
  pid: number;
  parent: number;
  command: string;
  environment: string;
}

function processes(): Process[] {
  return readdirSync('/proc').flatMap((name) => {
    try {
      const read = (file: string): string => readFileSync(`/proc/${name}/${file}`, 'latin1').replaceAll('\0', ' ');
      const parent = Number(/^PPid:\s+(\d+)/m.exec(read('status'))![1]);
      return /^\d+$/.test(name) ? [{ pid: Number(name), parent, command: read('cmdline'), environment: read('environ') }] : [];
    } catch {
      return []; // no process, or one that has ended
    }
  });
}

/** The keeper of a guest on a node, and all that it has started, by the start of their command lines. */
export function pidsOf({ id, node }: { id: string; node?: string | undefined }, command = /^/): number[] {
  const all = processes();
  const own = all.filter(
    (each) => new RegExp(` ecs keep \\S+ ${id} `).test(each.command) && each.environment.includes(`FEITIAN_NODE=${node} `),
  );
  for (const { pid } of own) own.push(...all.filter(({ parent }) => parent === pid));
  return own.filter((each) => command.test(each.command)).map(({ pid }) => pid);
}

export const KEEPER = / ecs keep /;
