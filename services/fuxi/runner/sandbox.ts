/** Starts a task's program inside the sandbox: as a separate user and, where the node allows it, in its own Linux namespaces. */
import type { SpawnOptions } from 'node:child_process';
import { chownSync, mkdirSync } from 'node:fs';
import { UNWRAP_AND_EXEC } from '../../base/wrapped-variables.ts';
import { enterImage } from './enter-image.ts';
import type { ImageOfTask, RunnerSandbox } from './messages.ts';
import type { RunnerServices } from './runner-services.ts';

/** Command prefix that starts a command in new namespaces, which end when it exits. */
export const NAMESPACES = ['unshare', '--mount', '--pid', '--ipc', '--fork', '--kill-child', '--mount-proc'];

/** The script that root runs in these namespaces: mounts a private /tmp, and starts the command as its user. The working directory stays valid. */
const ENTER = `tmp=$0 uid=$1 become=$2; shift 2
mount --bind "$tmp" /tmp && exec setpriv --reuid "$uid" --regid "$uid" --clear-groups --no-new-privs --inh-caps=-all -- sh -c "$become" feitian "$@"`;

export interface SandboxOptions {
  workDirectory: string;
  /** Mounted as the command's /tmp. */
  tmpDirectory: string;
  image?: ImageOfTask | undefined;
  network?: false | undefined;
}

export interface SandboxedCommand {
  command: string[];
  options: Pick<SpawnOptions, 'uid' | 'gid'>;
  env: Record<string, string>;
}

export function sandboxed(
  command: readonly string[],
  { uid, hasNamespaces }: RunnerSandbox,
  sandboxOptions: SandboxOptions,
): SandboxedCommand {
  if (!hasNamespaces) return { command: [...command], options: { uid, gid: uid }, env: {} };
  const { image, network, tmpDirectory } = sandboxOptions;
  const namespaces = network === false ? [...NAMESPACES, '--net'] : NAMESPACES;
  const entered = image
    ? enterImage(command, { ...sandboxOptions, image, uid })
    : ['sh', '-c', ENTER, tmpDirectory, `${uid}`, UNWRAP_AND_EXEC, ...command];
  return { command: [...namespaces, ...entered], options: {}, env: { TMPDIR: '/tmp' } };
}

/** Permanently drops this process's privileges to the sandbox user, who gets the runner's own directories. */
export function becomeUser({ uid }: RunnerSandbox, { scratchDirectory, directories }: RunnerServices): void {
  if (process.getuid?.() === uid) return;
  for (const directory of [scratchDirectory, directories.fetched]) {
    mkdirSync(directory, { recursive: true });
    chownSync(directory, uid, uid);
  }
  process.setgroups?.([]);
  process.setgid?.(uid);
  process.setuid?.(uid);
}
