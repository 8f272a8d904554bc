/** What the tests of upgrades share. They need root on Linux. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'vitest';
import { readHost } from '../../../infra/directory/host-file.ts';
import { idOfProgram } from '../../../infra/hosts/programs.ts';
import { anotherVersion } from '../../helpers/another-version.ts';
import { fetchPrograms, HOST_FLAGS, untilWhole } from '../../helpers/host-faults.ts';
import { canCreateHosts, type TestHosts, withHosts } from '../../helpers/hosts.ts';
import { installCommit } from '../../helpers/release.ts';
import { lacks, lacksRoot } from '../../helpers/requirements.ts';
import type { TestHost } from '../../helpers/test-host.ts';
import { Workload } from '../../helpers/workload/workload.ts';
import type { Ended } from '../../infra/feitian.ts';

export type Version = Parameters<typeof anotherVersion>;

export function testOnHosts(name: string, count: number, use: (hosts: TestHosts) => Promise<void>): void {
  test.skipIf(lacksRoot() || lacks('network namespaces', canCreateHosts()))(name, { timeout: 3_600_000 }, async () => {
    await fetchPrograms();
    await withHosts(count, use);
  });
}

/** Installs a release on all hosts, by default the last. */
export async function installRelease({ dir, all }: TestHosts, commit?: string): Promise<void> {
  const program = await installCommit(join(dir, 'release'), commit);
  for (const host of all) host.program = program;
}

/** Forms the cluster, and runs the steps under the workload. Each object is verified after its step, and again at the end. */
export async function underWorkload(hosts: TestHosts, steps: Record<string, () => Promise<void>>): Promise<void> {
  const say = (line: string): void => void process.stdout.write(`${new Date().toISOString().slice(11, 19)} ${line}\n`);
  await hosts.form({ init: HOST_FLAGS, join: HOST_FLAGS });
  await untilWhole(hosts.all[0]!);
  const workload = await Workload.start(hosts.all);
  try {
    for (const [name, step] of Object.entries(steps)) {
      await untilWhole(hosts.all[0]!);
      say(name);
      await workload.begin();
      await step();
      await workload.recovery();
      say(`verified: ${JSON.stringify(await workload.verify('new'))}`);
    }
    await untilWhole(hosts.all[0]!);
    await workload.verify('all');
  } finally {
    await workload.stop();
  }
}

/** Deletes the installation afterwards, because no host may depend on it. */
export async function upgrade(host: TestHost, version: Version, ...flags: string[]): Promise<Ended> {
  const { program, remove } = await anotherVersion(...version);
  return await shown(host, program, 'upgrade', ...flags).finally(remove);
}

export function shown(host: TestHost, program: string, ...args: string[]): Promise<Ended> {
  const { child, ended } = host.spawn([process.execPath, program, ...args]);
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => process.stdout.write(text));
  return ended;
}

export function assertEnded({ code, stdout, stderr }: Ended, wanted: number, text: RegExp): void {
  assert.match(stdout + stderr, text);
  assert.equal(code, wanted);
}

export const versionOf = (id: string): string => id.slice(0, id.lastIndexOf('-'));

export function assertAllRun(hosts: readonly TestHost[], version: string): void {
  for (const { dir, name } of hosts) assert.equal(versionOf(idOfProgram(readHost(dir)!.program)), version, name);
}
