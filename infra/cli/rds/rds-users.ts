import { rm } from 'node:fs/promises';
import { type Command, Option } from 'commander';
import { DatabaseRecords } from '../../../services/rds/client.ts';
import { ACCESSES } from '../../../services/rds/contract.ts';
import { type Change, changeSchema } from '../../../services/rds/work-contract.ts';
import { type ClusterConnection, onCluster, withClusterConnection } from '../../connect/cluster.ts';
import { say } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { renderTable } from '../../terminal/table.ts';
import { verb } from '../shared/verb.ts';
import { type Address, databaseAddress, databaseLogin, passwordPath } from './address.ts';
import { runRdsWorkflow } from './work.ts';

/** `feitian rds user …`: manages a database's Postgres users through workflows, and waits for them. An "address" is a connection URL. */
export function registerUsers(rds: Command): void {
  const users = rds.command('user').description('the users of a database, and their passwords');

  verb(users, 'ls <database>', 'list the users', 'feitian rds user ls shop').run(
    onCluster,
    async ({ nuwa }: ClusterConnection, name: string) =>
      Object.entries((await new DatabaseRecords(nuwa).get(name)).users).map(([user, { access }]) => ({ user, access })),
    (all) =>
      renderTable(
        ['user', 'access'],
        all.map(({ user, access }) => [user, access]),
      ),
  );

  verb(
    users,
    'add <database> <user>',
    'add a user, or change the access of one, and print the address for it',
    'feitian rds user add shop report --access read',
  )
    .addOption(
      new Option(
        '--access <access>',
        'read: all tables; write: as the owner; replication: also logical replication (default for a new user: write)',
      ).choices(ACCESSES),
    )
    .answer(
      async (database: string, user: string, { dir, json, access: given }: VerbOptions & { access?: (typeof ACCESSES)[number] }) => {
        const { users: all } = await withClusterConnection(dir, ({ nuwa }) => new DatabaseRecords(nuwa).get(database));
        const oldAccess = Object.hasOwn(all, user) ? all[user]!.access : undefined;
        if (oldAccess && !given)
          throw new Error(`${database} has the user ${user} already; for its address: feitian rds url ${database} --user ${user}`);
        const address = await changeUser({ dir, json }, user, { database, users: { [user]: given ?? 'write' } });
        if (address && oldAccess && oldAccess !== given) say(`${user} has the access ${given} now, in place of ${oldAccess}`);
        return address;
      },
      ({ url }) => url,
    );

  verb(
    users,
    'password <database> <user>',
    'give a user a new password, and print the address for it',
    'feitian rds user password shop shop',
  ).answer(
    async (database: string, user: string, { dir, json }: VerbOptions) => {
      const address = await changeUser({ dir, json }, user, { database, newPasswords: [user] });
      if (address && user === database) say(`new connections of apps fail until you bind them again: feitian app bind APP ${database}`);
      return address;
    },
    ({ url }) => url,
  );

  verb(
    users,
    'remove <database> <user>',
    'end the connections of a user, and remove it; its tables go to the owner',
    'feitian rds user remove shop report',
  ).answer(
    async (database: string, user: string, { dir }: VerbOptions) => {
      const result = await runRdsWorkflow(dir, 'rdsChange', changeSchema, { database, users: { [user]: null } });
      if (result) await rm(passwordPath(dir, database, user), { force: true });
      return result;
    },
    (_result, _database, user) => `removed ${user}`,
  );
}

async function changeUser(options: VerbOptions, user: string, change: Omit<Change, 'user'>): Promise<Address | undefined> {
  const { dir } = options;
  if (!(await runRdsWorkflow(dir, 'rdsChange', changeSchema, change))) return undefined;
  return databaseAddress(await withClusterConnection(dir, (connection) => databaseLogin(connection, change.database, user)), options);
}
