/** Creates the data directory of a new major version with pg_upgrade. It runs in copy mode, so the old directory stays intact. */
import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { disableTimeouts } from '../../archive/client.ts';
import { hasCode } from '../../base/errors.ts';
import { ADMIN, type Database, RdsError } from '../contract.ts';
import { notesOnRebuild } from '../core/build-mismatch.ts';
import { LogReader } from '../core/log-reader.ts';
import type { Settings } from '../core/postgres-settings.ts';
import { isTransferable, notesOnLeftOut } from '../core/system-settings.ts';
import { explainUpgradeFailure } from '../core/upgrade-failure.ts';
import { rejectedParameters } from '../rejected-parameters.ts';
import { type ChildContext, runTool } from './child.ts';
import { inEachDatabase, type PostgresSocket } from './connect.ts';
import { assertSpaceForCopy } from './disk.ts';
import { removeFromHome } from './home.ts';
import { commitDataDirectory, runInitdb } from './make-data.ts';
import { writeNotes } from './notes.ts';
import { type DataDirectory, withPrivatePostgres, writePrivateSettings } from './private-postgres.ts';
import { KEEPS_REPLICATION_FROM, prepareSlots } from './slots.ts';
import { readSubscriptionStates, writeSubscriptionStates } from './subscriptions.ts';
import { readSystemSettings, writeSystemSettings } from './system-settings.ts';
import { adoptTextRules, readTextRules } from './text-rules.ts';

export interface Upgrade extends ChildContext, Pick<Database, 'name' | 'parameters'> {
  from: { version: number; bin: string };
  to: { version: number; bin: string };
  settings: Settings;
  signal: AbortSignal;
}

/** Early releases of Postgres 17 don't start under pg_upgrade if this setting has a limit. */
const DURING_UPGRADE = { max_slot_wal_keep_size: '-1' };

const oldFiles = ({ from, ...rest }: Upgrade): DataDirectory => ({ ...rest, bin: from.bin, directory: String(from.version) });
const newFiles = ({ to, ...rest }: Upgrade): DataDirectory => ({ ...rest, bin: to.bin, directory: `${to.version}.new` });

/** Dry run while the old Postgres, at `socket`, keeps running. Errors: PostgresFailed, InvalidParameter, NoRoom. */
export async function checkUpgrade(upgrade: Upgrade, socket: PostgresSocket): Promise<void> {
  await assertSpaceForCopy(upgrade.home, upgrade.from.version);
  await assertKnownParameters(upgrade);
  await prepareSlots(socket, upgrade.from.version, false);
  await readSubscriptionStates(socket);
  await runUpgrade(upgrade, ['--check', '--old-port', String(socket.port)]).finally(() =>
    removeFromHome(upgrade.home, newFiles(upgrade).directory),
  );
}

/**
 * Upgrades; the old Postgres must be stopped. Tests the new one with the real settings, and compares table sizes. Indexes are rebuilt if their "text
 * rules" (collation or Unicode version) have changed. Errors: PostgresFailed.
 */
export async function upgradeData(upgrade: Upgrade): Promise<void> {
  const { home, from, to, settings } = upgrade;
  if (existsSync(home.at(`${from.version}/standby.signal`))) throw new RdsError('NotPossible', 'this instance is not the primary any more');
  await removeFromHome(home, to.version);
  const before = await withPrivatePostgres(oldFiles(upgrade), settings, async (socket) => {
    await prepareSlots(socket, from.version, true);
    return { tables: await tablesOf(socket), subscriptions: await readSubscriptionStates(socket), text: await readTextRules(socket) };
  });
  await writePrivateSettings(oldFiles(upgrade), { ...settings, ...DURING_UPGRADE });
  const noWorkers = '-c max_logical_replication_workers=0';
  await runUpgrade(upgrade, ['--old-options', noWorkers, '--new-options', noWorkers]);
  const rebuilt = await withPrivatePostgres(newFiles(upgrade), { ...settings, archive_mode: 'off' }, async (socket) => {
    const after = new Set(await tablesOf(socket));
    const changedTable = before.tables.find((table) => !after.has(table));
    if (changedTable !== undefined)
      throw new RdsError('PostgresFailed', `the new version lacks this table, or has it with another size: ${changedTable}`);
    if (from.version < KEEPS_REPLICATION_FROM) await writeSubscriptionStates(socket, before.subscriptions);
    const indexes = await adoptTextRules(socket, before.text);
    // pg_upgrade leaves out statistics, without which the first queries would be slow.
    await inEachDatabase(socket, (sql) => disableTimeouts(sql).then(() => sql`analyze`));
    return indexes;
  });
  await writeNotes(home, to.version, [...notesOnRebuild(rebuilt), ...notesOnLeftOut(await readSystemSettings(home, from.version))]);
  await commitDataDirectory(newFiles(upgrade), to.version);
}

async function assertKnownParameters({ home, from, to, name, parameters }: Upgrade): Promise<void> {
  const system = (await readSystemSettings(home, from.version)).filter(isTransferable).map((each) => [each.name, each.value]);
  const [rejectedInRecord, rejectedInSystem] = [
    await rejectedParameters(to.bin, parameters, home.runAs),
    await rejectedParameters(to.bin, Object.fromEntries(system), home.runAs),
  ];
  const resets = [
    ...rejectedInRecord.map((each) => `feitian rds set ${name} ${each}-`),
    ...rejectedInSystem.map((each) => `alter system reset ${each}`),
  ];
  if (resets.length > 0)
    throw new RdsError(
      'InvalidParameter',
      `Postgres ${to.version} does not accept the setting of ${[...rejectedInRecord, ...rejectedInSystem].join(', ')}. Reset it first: ${resets.join('; ')}`,
    );
}

async function runUpgrade(upgrade: Upgrade, options: readonly string[]): Promise<void> {
  const { home, from, to, settings, signal } = upgrade;
  const newDirectory = newFiles(upgrade);
  await runInitdb(newDirectory, to.version);
  await writePrivateSettings(newDirectory, { ...settings, ...DURING_UPGRADE, archive_mode: 'off' });
  await writeSystemSettings(home, newDirectory.directory, (await readSystemSettings(home, from.version)).filter(isTransferable));
  const newData = home.at(newDirectory.directory);
  const paths = ['-b', from.bin, '-B', to.bin, '-d', home.at(from.version), '-D', newData, '--socketdir', home.sockets];
  try {
    await runTool(upgrade, [`${to.bin}/pg_upgrade`, ...paths, '--username', ADMIN, ...options], signal);
  } catch (cause) {
    if (!hasCode(cause, 'PostgresFailed')) throw cause;
    const reports = home.at(`${newDirectory.directory}/pg_upgrade_output.d`);
    const [lists, logs] = [[...(await linesIn(reports, '.txt')).values()].flat(), await linesIn(reports, '.log')];
    throw new RdsError('PostgresFailed', explainUpgradeFailure({ output: String(cause.details.log).split('\n'), lists, logs }), { cause });
  }
}

/** Reads pg_upgrade's report or log files, by name. Passwords, such as a subscription's, are redacted. */
async function linesIn(directory: string, ending: string): Promise<Map<string, string[]>> {
  const names = (await readdir(directory, { recursive: true }).catch(() => [])).filter((name) => name.endsWith(ending)).sort();
  const reader = new LogReader();
  const linesOf = async (name: string): Promise<string[]> =>
    (await readFile(`${directory}/${name}`, 'utf8')).split('\n').flatMap((line) => reader.read(line).text || []);
  return new Map(await Promise.all(names.map(async (name) => [name, await linesOf(name)] as const)));
}

async function tablesOf(socket: PostgresSocket): Promise<string[]> {
  const found = await inEachDatabase(socket, async (sql, database) => {
    const rows = await sql`select oid::regclass::text as name, pg_relation_size(oid) as bytes from pg_class
      where oid >= 16384 and relkind in ('r', 'm') and relpersistence = 'p'`;
    return rows.map(({ name, bytes }) => `${database}.${name} (${bytes} bytes)`);
  });
  return found.flat();
}
