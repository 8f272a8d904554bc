/**
 * The sandbox of a node's services. Each application has a user, and only that user may enter its directory. In there, it owns its releases, volumes
 * and temporary directories. Their parents stay root's, so it can't replace them by links, which the agent would follow.
 */
import { appendFile, chmod, chown, lstat, mkdir, readdir } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import type { Logger } from '../../base/log.ts';
import { runProgram } from '../../base/run-program.ts';
import { HOUR_MS } from '../../base/units.ts';
import {
  allowsMounts,
  type FirewallRules,
  installationPaths,
  killUser,
  openServiceUsers,
  openUserFirewall,
  sandboxProblem,
  type UserFirewall,
  writeAccounts,
} from '../../sandbox/client.ts';
import type { SandboxUser } from '../../sandbox/contract.ts';
import { applicationPaths, servicesDirectory } from './paths.ts';

export interface ServiceSandbox {
  firewall: UserFirewall | undefined;
  /** A group id that the firewall applies to, and that no application has. */
  firewallGroup: number;
  userOf(application: string): Promise<SandboxUser>;
  /** Lets the application's user enter its directory, and gives it these of its files. */
  prepare(application: string, files: { directories: readonly string[]; log: string }): Promise<void>;
  /** Kills all processes of an application, also those that have left their process group. */
  kill(application: string): Promise<void>;
}

export async function openServiceSandbox(dataDir: string, rules: FirewallRules, log: Logger): Promise<ServiceSandbox> {
  const directory = servicesDirectory(dataDir);
  const keys = dirname(applicationPaths(directory, '').secretKeyFile);
  await mkdir(keys, { recursive: true });
  // This closes what was deployed without a sandbox.
  for (const name of await readdir(directory)) await chmod(join(directory, name), 0o710);
  await chmod(directory, 0o711);
  const problem = await sandboxProblem([directory]);
  if (problem) throw new Error(`--sandbox can't cover services, because ${problem}`);
  const [users, hasMounts] = await Promise.all([openServiceUsers(keys), allowsMounts()]);
  const hasOwnTmp = ![directory, ...installationPaths()].some((path) => path.startsWith('/tmp/'));

  const userOf = async (application: string): Promise<SandboxUser> => ({
    uid: await users.uidOf(application),
    ...(hasMounts ? { mounts: { accountsDirectory: join(directory, application), hasOwnTmp } } : {}),
  });
  return {
    firewall: await openUserFirewall({ directory: resolve(dataDir), users: users.range, ...rules, log }),
    firewallGroup: users.range.first,
    userOf,
    async prepare(application, files) {
      const { uid, mounts } = await userOf(application);
      const { root, logs } = applicationPaths(directory, application);
      for (const path of files.directories) {
        // Unlike a walk by paths, `chown` can't be led astray by links that a running instance makes. It changes the top directory last.
        if ((await lstat(path)).uid !== uid) await runProgram('chown', ['-hR', `${uid}:${uid}`, path], { timeoutMs: HOUR_MS });
        for (let parent = dirname(path); parent !== root; parent = dirname(parent)) await chmod(parent, 0o711);
      }
      // Only the log's owner can open /dev/stdout.
      await mkdir(logs, { recursive: true });
      await appendFile(files.log, '', { mode: 0o600 });
      await chown(files.log, uid, uid);
      if (mounts) await writeAccounts(mounts.accountsDirectory, { name: 'service', uid, home: '/tmp' });
      await chown(root, 0, uid);
      await chmod(root, 0o710);
    },
    kill: async (application) => killUser(await users.uidOf(application)),
  };
}
