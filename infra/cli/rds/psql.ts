import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Login } from '../../../services/rds/client.ts';
import { VERSION_DEFAULT } from '../../../services/rds/contract.ts';
import { CONNECT_TIMEOUT_SECONDS } from '../../../services/rds/login.ts';
import { databasePrograms } from '../../setup/database-programs.ts';
import { onPath } from '../../setup/on-path.ts';
import { say } from '../../terminal/action.ts';

/** Runs psql with the password in its environment, which unlike the command line only this user can read. @returns psql's exit code */
export async function runPsql(
  { database, host, hosts, user, password, tls }: Login,
  port: number,
  args: readonly string[],
): Promise<number> {
  const { PGHOSTADDR: _address, PGSERVICE: _service, PGSSLMODE: _mode, ...inherited } = process.env;
  const env = {
    ...(hosts && { PGCONNECT_TIMEOUT: CONNECT_TIMEOUT_SECONDS }),
    ...inherited,
    PGHOST: hosts?.join() ?? host.replace(/^\[(.*)\]$/, '$1'),
    PGPORT: String(port),
    PGUSER: user,
    PGPASSWORD: password,
    PGDATABASE: database.name,
    ...(tls && { PGSSLMODE: 'verify-full', PGSSLROOTCERT: tls.caFile ?? 'system' }),
  };
  const psql = spawn(await findPsql(), args, { env, stdio: 'inherit' });
  // Ignore Ctrl-C here: psql handles it by cancelling its query.
  process.on('SIGINT', () => {});
  const [code] = (await once(psql, 'exit')) as [number | null];
  return code ?? 1;
}

async function findPsql(): Promise<string> {
  const [found] = await onPath('psql', process.env);
  if (found) return found;
  const notice = setTimeout(() => say('installing psql …'), 2_000);
  const build = databasePrograms('this host').postgres({ version: VERSION_DEFAULT, tools: true });
  return `${(await build.finally(() => clearTimeout(notice))).bin}/psql`;
}
