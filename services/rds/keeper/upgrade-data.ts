/** Makes the files of a new major version beside the old ones, with pg_upgrade. It copies, so the old files stay as they are. */
import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { hasCode } from '../../base/errors.ts';
import { ADMIN, RdsError } from '../contract.ts';
import type { Settings } from '../core/postgres-settings.ts';
import { runTool, type Starter } from './child.ts';
import { inEachDatabase, type Socket } from './connect.ts';
import { assertRoomForCopy } from './disk.ts';
import { discard } from './home.ts';
import { initialize, putInPlace } from './make-data.ts';
import { type Files, withPrivatePostgres, writePrivateSettings } from './private-postgres.ts';

export interface Upgrade extends Starter {
  from: { version: number; bin: string };
  to: { version: number; bin: string };
  settings: Settings;
  signal: AbortSignal;
}

const oldFiles = ({ from, ...rest }: Upgrade): Files => ({ ...rest, bin: from.bin, directory: String(from.version) });
const newFiles = ({ to, ...rest }: Upgrade): Files => ({ ...rest, bin: to.bin, directory: `${to.version}.new` });

/** `port`: of the old Postgres, which keeps running. Errors: PostgresFailed, NoRoom. */
export async function checkUpgrade(upgrade: Upgrade, port: number): Promise<void> {
  await assertRoomForCopy(upgrade.home, upgrade.from.version);
  await runUpgrade(upgrade, ['--check', '--old-port', String(port)]).finally(() => discard(upgrade.home, newFiles(upgrade).directory));
}

/** The old Postgres must have stopped. The new one is tried with the real settings, and must have every table with the same size. Errors: PostgresFailed. */
export async function upgradeData(upgrade: Upgrade): Promise<void> {
  const { home, from, to, settings } = upgrade;
  if (existsSync(home.at(`${from.version}/standby.signal`))) throw new RdsError('NotPossible', 'this instance is not the primary any more');
  await discard(home, to.version);
  const before = await withPrivatePostgres(oldFiles(upgrade), settings, tablesOf);
  await runUpgrade(upgrade, []);
  await withPrivatePostgres(newFiles(upgrade), { ...settings, archive_mode: 'off' }, async (socket) => {
    const after = new Set(await tablesOf(socket));
    const other = before.find((table) => !after.has(table));
    if (other !== undefined)
      throw new RdsError('PostgresFailed', `the new version lacks this table, or has it with another size: ${other}`);
    // pg_upgrade leaves out statistics, without which the first queries would be slow.
    await inEachDatabase(socket, (sql) => sql`analyze`);
  });
  await putInPlace(newFiles(upgrade), to.version);
}

async function runUpgrade(upgrade: Upgrade, options: readonly string[]): Promise<void> {
  const { home, from, to, settings, signal } = upgrade;
  const made = newFiles(upgrade);
  await initialize(made, to.version);
  await writePrivateSettings(made, { ...settings, archive_mode: 'off' });
  const places = ['-b', from.bin, '-B', to.bin, '-d', home.at(from.version), '-D', home.at(made.directory), '--socketdir', home.sockets];
  try {
    await runTool(upgrade, [`${to.bin}/pg_upgrade`, ...places, '--username', ADMIN, ...options], signal);
  } catch (cause) {
    if (!hasCode(cause, 'PostgresFailed')) throw cause;
    const said = String(cause.details.log).split('\n').filter(isNews).join(' ').replaceAll(/\s+/g, ' ');
    throw new RdsError('PostgresFailed', `pg_upgrade says: ${said}\n${await reportsOf(home.at(made.directory))}`.trimEnd(), { cause });
  }
}

/** Leaves out the checks that have passed, and paths of files that are about to be deleted. */
const isNews = (line: string): boolean => !/ ok *$|^-*$|^Performing|^Failure, exiting|pg_upgrade_output\.d/.test(line);

/** pg_upgrade lists the objects in its way in files, and the errors of the servers in their logs. */
async function reportsOf(dataDir: string): Promise<string> {
  const directory = `${dataDir}/pg_upgrade_output.d`;
  const names = (await readdir(directory, { recursive: true }).catch(() => [])).filter((name) => /\.(txt|log)$/.test(name));
  const linesOf = async (name: string): Promise<string[]> =>
    (await readFile(`${directory}/${name}`, 'utf8'))
      .split('\n')
      .filter((line) => (name.endsWith('.txt') ? line !== '' : /FATAL|ERROR/.test(line)));
  return (await Promise.all(names.map(linesOf))).flat().slice(0, 20).join('\n');
}

async function tablesOf(socket: Socket): Promise<string[]> {
  const found = await inEachDatabase(socket, async (sql, database) => {
    const rows = await sql`select oid::regclass::text as name, pg_relation_size(oid) as bytes from pg_class
      where oid >= 16384 and relkind in ('r', 'm') and relpersistence = 'p'`;
    return rows.map(({ name, bytes }) => `${database}.${name} (${bytes} bytes)`);
  });
  return found.flat();
}
