import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmod, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort } from '../../infra/setup/ports.ts';
import { postgresUser } from '../../infra/setup/postgres-user.ts';

export interface Pooler {
  /** The address of this database through the pooler. */
  urlOf(databaseUrl: string): string;
  stop(): Promise<void>;
}

/** PgBouncer in front of a Postgres of `withPostgres`. With the mode `transaction`, it lends a connection of the server to one transaction at a time. */
export async function withPooler(databaseUrl: string, mode: 'session' | 'transaction', moreSettings = ''): Promise<Pooler> {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-test-pooler-'));
  await chmod(directory, 0o755);
  const port = await freePort();
  const settings = join(directory, 'pgbouncer.ini');
  await writeFile(join(directory, 'users'), '"feitian" ""\n');
  await writeFile(
    settings,
    `[databases]
* = host=127.0.0.1 port=${new URL(databaseUrl).port}
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = ${port}
unix_socket_dir =
auth_type = trust
auth_file = ${join(directory, 'users')}
pool_mode = ${mode}
default_pool_size = 90
${moreSettings}
`,
  );
  // It refuses to run as root.
  const pooler: ChildProcess = spawn('pgbouncer', [settings], {
    stdio: ['ignore', 'ignore', 'pipe'],
    cwd: '/',
    ...(await postgresUser()),
  });
  for await (const text of pooler.stderr!) if (String(text).includes('process up')) break;
  pooler.stderr!.resume();
  return {
    urlOf: (url) => `postgres://feitian@127.0.0.1:${port}${new URL(url).pathname}`,
    stop: async () => {
      const ended = once(pooler, 'exit');
      pooler.kill('SIGKILL');
      await ended;
      await rm(directory, { recursive: true, force: true });
    },
  };
}
