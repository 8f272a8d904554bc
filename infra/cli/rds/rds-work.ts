/** The `feitian rds` commands that change a database: each starts a workflow and waits for it. */
import { rm } from 'node:fs/promises';
import type { Command } from 'commander';
import { storeAddress } from '../../../services/backup/client.ts';
import { DatabaseRecords } from '../../../services/rds/client.ts';
import {
  changeSchema,
  createSchema,
  type DatabaseResult,
  removeSchema,
  restoreSchema,
  switchoverSchema,
  upgradeSchema,
} from '../../../services/rds/work-contract.ts';
import { parseTargetTime, TARGET_TIME_EXAMPLES } from '../../backup/archive/parse-target-time.ts';
import { readClusterFile, withClusterConnection } from '../../connect/cluster.ts';
import { say, UsageError, withNpxPrefix } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { collect, parseCores, positiveDuration, positiveSize, wholeNumber } from '../shared/arguments.ts';
import { type Verb, verb } from '../shared/verb.ts';
import { type Address, databaseAddress, databaseLogin, passwordsDirectory, routerHost } from './address.ts';
import { runRdsWorkflow } from './work.ts';

interface SizeOptions extends VerbOptions {
  instances?: number;
  cpu?: number;
  memory?: number;
  disk?: number;
  pool?: boolean;
  keep?: number;
}
type CreateOptions = SizeOptions & { port?: number; backups?: string };

/** Adds the sizing options. With `defaults`, the help shows the defaults of a new database. */
function withSize(command: Verb, defaults = false): Verb {
  const defaultNote = (text: string): string => (defaults ? ` (default: ${text})` : '');
  return command
    .option('--instances <number>', `1, 2 or 3: the primary and its standbys, each on a node of its own${defaultNote('1')}`, wholeNumber)
    .option('--cpu <cores>', `processors that each instance takes of its node${defaultNote('0.25')}`, parseCores)
    .option('--memory <size>', `memory of each instance${defaultNote('512MiB')}`, positiveSize)
    .option('--disk <size>', `limit for the files of each instance, with their log${defaultNote('10GiB')}`, positiveSize)
    .option('--keep <time>', `how far back any point in time can be restored${defaultNote('7d')}`, positiveDuration)
    .option('--pool', 'share connections between transactions, with PgBouncer');
}

const withPortAndBackups = (command: Verb): Verb =>
  command
    .option('--port <port>', 'port of the router; the next one is for reads (default: a free one)', wholeNumber)
    .option('--backups <store>', 'a directory that all nodes see, or s3://BUCKET/PREFIX (default: in Pangu)');

function sizeOf({ instances, cpu, memory, disk, pool, keep }: SizeOptions) {
  return { instances, cpu, memoryMiB: memory && Math.floor(memory / 1_048_576), diskBytes: disk, pool, keepMs: keep };
}

const portAndBackupsOf = ({ port, backups }: CreateOptions) => ({
  port,
  backups: backups === undefined ? undefined : storeAddress(backups),
});

/** `NAME=VALUE` sets a Postgres parameter, and `NAME-` resets it to its default. */
function parametersOf(changes: readonly string[]): Record<string, string | null> {
  return Object.fromEntries(
    changes.map((change) => {
      const [, name, value] = /^([^=]+?)(?:=(.*)|-)$/s.exec(change) ?? [];
      if (name === undefined) throw new UsageError(`"${change}" is not NAME=VALUE or NAME-`);
      return [name.toLowerCase(), value ?? null];
    }),
  );
}

const summaryOf = ({ summary }: DatabaseResult): string => withNpxPrefix(summary);

/** Runs a workflow that creates a database, and returns the database's connection URL. If the cluster has no router, fails before the workflow. */
async function runCreation(options: VerbOptions, work: () => Promise<DatabaseResult | undefined>): Promise<Address | undefined> {
  const { dir } = options;
  routerHost(await readClusterFile(dir));
  const result = await work();
  if (!result) return undefined;
  say(result.summary);
  return databaseAddress(await withClusterConnection(dir, (connection) => databaseLogin(connection, result.database)), options);
}

export function registerCreate(rds: Command): void {
  const create = verb(
    rds,
    'create <name> [parameters...]',
    'make a database, and print its address; parameters of Postgres are NAME=VALUE',
    'feitian rds create shop',
    'feitian rds create shop --instances 3 --memory 4GiB --disk 100GiB',
  )
    .option('--version <major>', 'version of Postgres (default: 18)', wholeNumber)
    .option('--locale <locale>', 'the language by which text sorts, such as de-DE or en_US.UTF-8 (default: by code point)');
  withPortAndBackups(withSize(create, true)).answer(
    (database: string, changes: string[], options: CreateOptions & { version?: number; locale?: string }) => {
      const parameters = parametersOf(changes) as Record<string, string>;
      const document = {
        database,
        version: options.version,
        locale: options.locale,
        parameters,
        ...sizeOf(options),
        ...portAndBackupsOf(options),
      };
      return runCreation(options, () => runRdsWorkflow(options.dir, 'rdsCreate', createSchema, document));
    },
    ({ url }) => url,
  );
}

export function registerChanges(rds: Command): void {
  const set = verb(
    rds,
    'set <name> [parameters...]',
    'change the size or the instances of a database, or set (NAME=VALUE) and reset (NAME-) parameters of Postgres',
    'feitian rds set shop --instances 3 --disk 50GiB',
    'feitian rds set shop --extension vector',
    'feitian rds set shop work_mem=16MB max_connections-',
  );
  withSize(set)
    .option('--no-pool', 'connect clients to Postgres itself again')
    .option(
      '--extension <name>',
      'install an extension on all instances and create it, such as vector or postgis; can be repeated',
      collect,
    )
    .option('--leave <node>', 'move the instance on this node to another one; can be repeated', collect)
    .answer((database: string, changes: string[], options: SizeOptions & { leave?: string[]; extension?: string[] }) => {
      const extensions = options.extension?.map((name) => name.toLowerCase().replace(/^pgvector$/, 'vector'));
      const change = {
        ...sizeOf(options),
        leave: options.leave,
        extensions,
        parameters: changes.length > 0 ? parametersOf(changes) : undefined,
      };
      if (Object.values(change).every((value) => value === undefined))
        throw new UsageError('say what to change; see: feitian rds set --help');
      return runRdsWorkflow(options.dir, 'rdsChange', changeSchema, { database, ...change });
    }, summaryOf);

  verb(rds, 'switchover <name>', 'make a standby the primary, without a loss', 'feitian rds switchover shop --to node-2')
    .option('--to <node>', 'node of the standby (default: the synchronous one)')
    .answer(
      (database: string, { dir, to }: VerbOptions & { to?: string }) =>
        runRdsWorkflow(dir, 'rdsSwitchover', switchoverSchema, { database, to }),
      summaryOf,
    );

  verb(
    rds,
    'restart <name>',
    'start the instances anew: the standbys first, and the primary after a switchover',
    'feitian rds restart shop',
  ).answer(
    (database: string, { dir }: VerbOptions) => runRdsWorkflow(dir, 'rdsChange', changeSchema, { database, restart: true }),
    summaryOf,
  );

  verb(rds, 'backup <name>', 'make a base backup now, and restore it as a trial', 'feitian rds backup shop').answer(
    (database: string, { dir }: VerbOptions) => runRdsWorkflow(dir, 'rdsChange', changeSchema, { database, backUp: true }),
    summaryOf,
  );

  const restore = verb(
    rds,
    'restore <name> [new-name]',
    'make a new database as this one was at a point in time, and print its address. The new name is NAME-restored, or NAME if that was removed',
    'feitian rds restore shop --to "10 minutes ago"',
    'feitian rds restore shop shop-test --to latest --instances 1',
  ).requiredOption('--to <time>', `the point in time, such as ${TARGET_TIME_EXAMPLES}`);
  withPortAndBackups(withSize(restore)).answer(
    async (from: string, given: string | undefined, options: CreateOptions & { to: string }) => {
      const { dir } = options;
      const restoreTime = parseTargetTime(options.to, Date.now());
      if (restoreTime === undefined) throw new UsageError(`--to "${options.to}" is not a time such as ${TARGET_TIME_EXAMPLES}`);
      const to = restoreTime === 'latest' ? restoreTime : new Date(restoreTime).toISOString();
      const document = { database: given ?? (await restoredName(dir, from)), from, to, ...sizeOf(options), ...portAndBackupsOf(options) };
      return await runCreation(options, () => runRdsWorkflow(dir, 'rdsRestore', restoreSchema, document));
    },
    ({ url }) => url,
  );

  verb(
    rds,
    'upgrade <name>',
    'go to the newest minor version of Postgres, or to another major version',
    'feitian rds upgrade shop',
    'feitian rds upgrade shop --version 18',
  )
    .option('--version <major>', 'the major version; the database is closed during this upgrade', wholeNumber)
    .answer(
      (database: string, { dir, version }: VerbOptions & { version?: number }) =>
        runRdsWorkflow(dir, 'rdsUpgrade', upgradeSchema, { database, version }),
      summaryOf,
    );

  verb(rds, 'remove <name>', 'make a last backup, which is kept for 30 days, and remove the database', 'feitian rds remove shop')
    .option('--force', 'remove it also if no last backup can be made, or if it has the tables of "feitian ots"')
    .answer(async (database: string, { dir, force }: VerbOptions & { force?: boolean }) => {
      const result = await runRdsWorkflow(dir, 'rdsRemove', removeSchema, { database, force });
      if (result) await rm(passwordsDirectory(dir, database), { recursive: true, force: true });
      return result;
    }, summaryOf);
}

/** The default name for a restored database. @param from a database name, or the id of a removed database */
function restoredName(dir: string, from: string): Promise<string> {
  return withClusterConnection(dir, async ({ nuwa }) => {
    const records = new DatabaseRecords(nuwa);
    const name = (await records.removed()).find(({ id }) => id === from)?.name ?? from;
    const present = await records.find(name);
    if (present && present.state !== 'open')
      throw new Error(`${name} is being made, upgraded or removed; wait until that has ended, or give the new database a name`);
    return present ? `${name.slice(0, 21)}-restored` : name;
  });
}
