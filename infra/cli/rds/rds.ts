import { type Command, Option } from 'commander';
import { DatabaseRecords } from '../../../services/rds/client.ts';
import { applicationOf } from '../../../services/rds/contract.ts';
import { STOP_MS_MAX } from '../../../services/rds/core/service.ts';
import { KEEPER_SERVICE } from '../../../services/rds/keeper-contract.ts';
import { type ClusterConnection, onCluster, withClusterConnection } from '../../connect/cluster.ts';
import { print, printJson, UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { wholeNumber } from '../shared/arguments.ts';
import { type LogOptions, printKeeperLogs } from '../shared/keeper-logs.ts';
import { registerKeep } from '../shared/run-keeper.ts';
import { verb } from '../shared/verb.ts';
import { databaseAddress, databaseLogin } from './address.ts';
import { directAddress } from './direct-address.ts';
import { runPsql } from './psql.ts';
import { registerTransfers } from './rds-transfer.ts';
import { registerUsers } from './rds-users.ts';
import { registerChanges, registerCreate } from './rds-work.ts';
import { allStatuses, databaseStatus, databaseTable, removedText, statusText } from './status.ts';

type LoginOptions = VerbOptions & { user?: string; read?: boolean };

/** `feitian rds …`: Postgres databases. `registerKeep` adds the internal `rds keep`, with which Dayu's agent runs a keeper. */
export function register(program: Command): void {
  const rds = program.command('rds').description('Postgres databases with standbys, one address and backups');
  registerCreate(rds);

  verb(rds, 'ls', 'list the databases', 'feitian rds ls')
    .option('--removed', 'list the removed ones that still have backups')
    .run(onCluster, async (connection: ClusterConnection, { dir, json, removed }: VerbOptions & { removed?: boolean }) => {
      const [removedDatabases, all] = removed
        ? [await new DatabaseRecords(connection.nuwa).removed(), []]
        : [undefined, await allStatuses(connection, dir)];
      if (json) printJson(removedDatabases ?? all);
      else print(removedDatabases ? removedText(removedDatabases) : databaseTable(all));
    });

  verb(
    rds,
    'status <name>',
    'show the instances and backups of a database, and what is wrong; exit code 1 if anything is',
    'feitian rds status shop',
  ).run(
    onCluster,
    async (connection: ClusterConnection, name: string, { dir }: VerbOptions) =>
      databaseStatus(connection, await new DatabaseRecords(connection.nuwa).get(name), dir),
    statusText,
    ({ problems }) => problems.length === 0,
  );

  verb(
    rds,
    'url <name>',
    'print the address of a database, with the password',
    'feitian rds url shop',
    'feitian rds url shop --read --user report',
    'feitian rds url shop --direct',
  )
    .option('--all-hosts', 'name all control hosts, so that psql and other clients of libpq survive the loss of one')
    .option('--user <name>', 'the user; postgres is the superuser (default: the owner)')
    .option('--read', 'the address for reads from standbys')
    .addOption(
      new Option('--direct', 'list the instances instead of the router, for libpq; valid until one is restarted or moved').conflicts([
        'read',
        'allHosts',
      ]),
    )
    .addOption(new Option('--jdbc', 'like --direct, for JDBC').conflicts(['read', 'allHosts']))
    .run(
      onCluster,
      async (connection: ClusterConnection, name: string, options: LoginOptions & { direct?: boolean; jdbc?: boolean }) => {
        const login = await databaseLogin(connection, name, options.user);
        return options.direct || options.jdbc ? await directAddress(connection, login) : databaseAddress(login, options);
      },
      (address, _name, { read, jdbc }) => {
        if (jdbc && 'jdbcUrl' in address) return address.jdbcUrl;
        return read && 'readUrl' in address ? address.readUrl : address.url;
      },
    );

  verb(
    rds,
    'psql <name> [arguments...]',
    'run psql on a database; other options are passed on to it',
    'feitian rds psql shop',
    "feitian rds psql shop -At -c 'select now()'",
  )
    .option('-U, --user <name>', 'the user; postgres is the superuser (default: the owner)')
    // Intercept psql's own `--username`. If passed on, it would make psql log in as that user with the owner's password.
    .addOption(new Option('--username <name>').hideHelp())
    .option('--read', 'connect to a standby')
    .allowUnknownOption()
    .answer(async (name: string, args: string[], { dir, user, username, read }: LoginOptions & { username?: string }) => {
      if (name.startsWith('-')) throw new UsageError(`put the name of the database first: feitian rds psql NAME ${name} …`);
      const login = await withClusterConnection(dir, (connection) => databaseLogin(connection, name, user ?? username));
      const port = read ? login.database.readPort : login.database.port;
      process.exitCode = await runPsql(login, port, args);
    });

  registerChanges(rds);
  registerTransfers(rds);
  registerUsers(rds);

  verb(rds, 'logs <name>', 'print the end of what Postgres, Patroni and their keepers have written', 'feitian rds logs shop -f')
    .option('-f, --follow', 'go on with what they write from now on')
    .option('-n, --lines <number>', 'lines of each instance', wholeNumber, 50)
    .option('--node <name>', 'only the instance on this node')
    .run(onCluster, (connection: ClusterConnection, name: string, options: LogOptions) =>
      printKeeperLogs(connection, applicationOf(name), options, () => new DatabaseRecords(connection.nuwa).get(name)),
    );
  registerKeep(rds, KEEPER_SERVICE, STOP_MS_MAX, async () => {
    const { startKeeper } = await import('../../../services/rds/keeper/server.ts');
    const { databasePrograms } = await import('../../setup/database-programs.ts');
    return (config, start) => startKeeper(config, { ...start, programs: databasePrograms(config.node!.id, { tls: config.isSecure }) });
  });
}
