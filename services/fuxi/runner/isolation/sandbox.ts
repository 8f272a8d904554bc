/** Starts a task's program inside the sandbox: as a separate user and, where the node allows it, in its own Linux namespaces. */

import type { SpawnOptions } from 'node:child_process';
import { chownSync, mkdirSync } from 'node:fs';
import { UNWRAP_AND_EXEC } from '../../../base/wrapped-variables.ts';
import { type Account, dropPrivileges } from '../../../sandbox/contract.ts';
import { GPU } from '../../core/node/devices.ts';
import { taskPath } from '../../files/local-files.ts';
import type { AttemptAssignment, ImageOfTask, RunnerSandbox } from '../messages.ts';
import type { RunnerServices } from '../runner-services.ts';
import { enterImage } from './enter-image.ts';

/** Command prefix that starts a command in new namespaces, which end when it exits. */
export const NAMESPACES = ['unshare', '--mount', '--pid', '--ipc', '--fork', '--kill-child', '--mount-proc'];

/** The script that root runs in these namespaces: mounts a private /tmp. The working directory stays valid. */
const ENTER = 'mount --bind "$0" /tmp && exec "$@"';

/** The user of a container's programs. `home` is its temporary directory, so that no task sees what another has left there. */
export const jobAccount = ({ uid }: RunnerSandbox, home: string): Account => ({ name: 'job', uid, home });

export interface SandboxOptions {
  workDirectory: string;
  /** Mounted as the command's /tmp. */
  tmpDirectory: string;
  image?: ImageOfTask | undefined;
  network?: false | undefined;
  hasGpu?: boolean;
}

/** What a task asks of its sandbox. */
export const sandboxOptionsOf = ({ image, network, resources }: AttemptAssignment) => ({
  image,
  network,
  hasGpu: Boolean(resources.virtual[GPU]),
});

export interface SandboxedCommand {
  command: string[];
  options: Pick<SpawnOptions, 'uid' | 'gid'>;
  env: Record<string, string>;
}

export function sandboxed(
  command: readonly string[],
  { uid, hasNamespaces, gpuGroups }: RunnerSandbox,
  sandboxOptions: SandboxOptions,
): SandboxedCommand {
  if (!hasNamespaces) return { command: [...command], options: { uid, gid: uid }, env: {} };
  const { image, network, hasGpu, tmpDirectory } = sandboxOptions;
  const namespaces = network === false ? [...NAMESPACES, '--net'] : NAMESPACES;
  const asUser = dropPrivileges(uid, hasGpu ? gpuGroups : []);
  const entered = image
    ? enterImage(command, { ...sandboxOptions, image, asUser })
    : ['sh', '-c', ENTER, tmpDirectory, ...asUser, 'sh', '-c', UNWRAP_AND_EXEC, 'feitian', ...command];
  return { command: [...namespaces, ...entered], options: {}, env: { TMPDIR: '/tmp' } };
}

/** Permanently drops this process's privileges to the sandbox user, who gets the runner's own directories. */
export function becomeUser({ uid, gpuGroups = [] }: RunnerSandbox, services: RunnerServices, hasGpu = false): void {
  if (process.getuid?.() === uid) return;
  // The fork server would go on starting commands as root.
  services.forkServer?.close();
  for (const directory of [
    services.scratchDirectory,
    services.directories.fetched,
    taskPath(services, 'files'),
    taskPath(services, 'out'),
  ]) {
    mkdirSync(directory, { recursive: true });
    chownSync(directory, uid, uid);
  }
  process.setgroups?.(hasGpu ? gpuGroups : []);
  process.setgid?.(uid);
  process.setuid?.(uid);
}
