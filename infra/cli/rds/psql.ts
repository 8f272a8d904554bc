import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { VERSION_DEFAULT } from '../../../services/rds/contract.ts';
import { databasePrograms } from '../../setup/database-programs.ts';
import { onPath } from '../../setup/on-path.ts';
import { say } from '../../terminal/action.ts';
import type { Login } from './address.ts';

/** The password is in psql's environment, which only this user can read, and not on its command line. @returns its exit code */
export async function runPsql({ database, host, user, password }: Login, port: number, args: readonly string[]): Promise<number> {
  const { PGHOSTADDR: _address, PGSERVICE: _service, PGSSLMODE: _mode, ...own } = process.env;
  const env = {
    ...own,
    PGHOST: host.replace(/^\[(.*)\]$/, '$1'),
    PGPORT: String(port),
    PGUSER: user,
    PGPASSWORD: password,
    PGDATABASE: database.name,
  };
  const psql = spawn(await findPsql(), args, { env, stdio: 'inherit' });
  // Ctrl-C is for psql, which cancels its query.
  process.on('SIGINT', () => {});
  const [code] = (await once(psql, 'exit')) as [number | null];
  return code ?? 1;
}

async function findPsql(): Promise<string> {
  const [found] = await onPath('psql', process.env);
  if (found) return found;
  const slow = setTimeout(() => say('installing psql …'), 2_000);
  const build = databasePrograms('this machine').postgres({ version: VERSION_DEFAULT, tools: true });
  return `${(await build.finally(() => clearTimeout(slow))).bin}/psql`;
}
