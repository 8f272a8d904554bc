/** Finds out what this host allows. Each problem is a reason that can follow "because". */
import { stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { messageOf } from '../base/errors.ts';
import { runProgram } from '../base/run-program.ts';
import type { SandboxUser } from './contract.ts';
import { THIS_HOST, temporalChains, userChains } from './core/firewall-rules.ts';
import { checkChains } from './nftables.ts';
import { asUser } from './run-as-user.ts';
import { SERVICE_USERS } from './service-users.ts';

/** The files of Feitian that sandboxed processes load. */
export const installationPaths = (): string[] => [
  fileURLToPath(new URL('../../', import.meta.url)),
  process.execPath,
  ...(process.env.FEITIAN_BUILD ? [process.env.FEITIAN_BUILD] : []),
];

function rootProblem(): string | undefined {
  if (process.platform !== 'linux') return 'it needs Linux';
  return process.getuid?.() === 0 ? undefined : 'it needs root';
}

/** Why programs that need these files can't be sandboxed. */
export async function sandboxProblem(paths: readonly string[]): Promise<string | undefined> {
  if (rootProblem()) return rootProblem();
  for (const path of paths) {
    const closed = await inaccessibleAncestor(path);
    if (closed !== undefined) return `other users must reach ${path}, but ${closed} is closed to them`;
  }
  const failure = await trialFailure({ uid: SERVICE_USERS.first });
  return failure && `a program could not be started as the user ${SERVICE_USERS.first}: ${failure}`;
}

export const allowsMounts = async (): Promise<boolean> =>
  (await trialFailure({ uid: SERVICE_USERS.first, mounts: { accountsDirectory: '/etc', hasOwnTmp: false } })) === undefined;

export async function firewallProblem(): Promise<string | undefined> {
  if (rootProblem()) return rootProblem();
  const chains = [
    temporalChains('127.0.0.2', SERVICE_USERS.first),
    userChains(SERVICE_USERS, { closed: [{ host: THIS_HOST, ports: '1' }] }),
  ];
  return await Promise.all(chains.map(checkChains)).then(() => undefined, messageOf);
}

function trialFailure(user: SandboxUser): Promise<string | undefined> {
  const { command, env } = asUser({ command: ['true'], env: {} }, user, '');
  return runProgram(command[0]!, command.slice(1), { env, cwd: '/', timeoutMs: 60_000 }).then(() => undefined, messageOf);
}

/** Returns the first directory along the path that other users can't enter. */
export async function inaccessibleAncestor(path: string): Promise<string | undefined> {
  const above = dirname(path);
  const closed = above === path ? undefined : await inaccessibleAncestor(above);
  if (closed !== undefined) return closed;
  const { mode } = await stat(path);
  return mode & 0o001 ? undefined : path;
}
