/** Computes the effect of a user's change (the input of the workflow `rdsChange`) on a database's record, its desired state. */
import { type Database, RdsError } from '../contract.ts';
import type { Change, ProgramNeeds } from '../work-contract.ts';
import { settingsOf } from './postgres-settings.ts';

/** `pool`: clients connect through PgBouncer. `keepMs`: the retention period for point-in-time restores. */
export type ChangeableSettings = Pick<Database, 'cpu' | 'memoryMiB' | 'diskBytes' | 'pool' | 'keepMs' | 'parameters' | 'users'>;

/** The settings after `change`; without one, the current settings. Errors: NotPossible. */
export function changeableSettingsOf(database: Database, change: Partial<Change> = {}): ChangeableSettings {
  const { cpu = database.cpu, memoryMiB = database.memoryMiB, diskBytes = database.diskBytes } = change;
  const { pool = database.pool, keepMs = database.keepMs } = change;
  const parameters = Object.entries({ ...database.parameters, ...change.parameters }).filter(([, value]) => value !== null);
  return {
    cpu,
    memoryMiB,
    diskBytes,
    pool,
    keepMs,
    parameters: Object.fromEntries(parameters) as ChangeableSettings['parameters'],
    users: usersOf(database, change),
  };
}

function usersOf({ name, users: before, revision }: Database, change: Partial<Change>): Database['users'] {
  const users = new Map(Object.entries(before));
  const unknown = (user: string): RdsError =>
    new RdsError('NotPossible', `${name} has no user ${user}; its users are ${Object.keys(before).join(', ')}`);
  // A user's `password` is the revision that set it, not the secret. Revisions never repeat, so a re-added user doesn't get an old password back.
  const password = revision + 1;
  for (const [user, access] of Object.entries(change.users ?? {})) {
    if (user === name) throw new RdsError('NotPossible', `${user} owns the database, and can only get a new password`);
    if (access !== null) users.set(user, { access, password: users.get(user)?.password ?? password });
    else if (!users.delete(user)) throw unknown(user);
  }
  for (const user of change.newPasswords ?? []) {
    const known = users.get(user);
    if (!known) throw unknown(user);
    users.set(user, { ...known, password });
  }
  return Object.fromEntries(users);
}

export function changedParameterNames(before: ChangeableSettings, after: ChangeableSettings): string[] {
  const [old, now] = [settingsOf(before), settingsOf(after)];
  return Object.keys({ ...old, ...now }).filter((name) => old[name] !== now[name]);
}

/** Whether a change needs a restart of the keepers, which read these settings only at startup. */
export const needsNewKeepers = (before: ChangeableSettings, after: ChangeableSettings): boolean =>
  before.cpu !== after.cpu || before.memoryMiB !== after.memoryMiB || before.pool !== after.pool;

/** Whether a change starts routing a user's replication connections through PgBouncer (`pool`). Only then does PgBouncer's version matter. */
export function startsPoolingReplication(before: ChangeableSettings, after: ChangeableSettings): boolean {
  const pooled = ({ pool, users }: ChangeableSettings): string[] =>
    Object.keys(users).filter((name) => pool && users[name]!.access === 'replication');
  return pooled(after).some((name) => !pooled(before).includes(name));
}

/** `tools` are Postgres's programs for standbys and upgrades, and `pool` is PgBouncer. */
export const programsNeededBy = ({ version, isReplicated, pool }: Pick<Database, 'version' | 'isReplicated' | 'pool'>): ProgramNeeds => ({
  version,
  tools: isReplicated,
  patroni: isReplicated,
  pool,
});

/** The nodes that keep their instance. When scaling down, nodes that are down are dropped first, and the primary last. Errors: NotPossible. */
export function stayingNodes(
  { name, nodes, instances }: Database,
  change: Change,
  now: { primary?: string; up: readonly string[] },
): string[] {
  const { leave = [] } = change;
  const unknownNode = leave.find((node) => !nodes.includes(node));
  if (unknownNode !== undefined)
    throw new RdsError('NotPossible', `${name} has no instance on ${unknownNode}; it runs on ${nodes.join(', ')}`);
  const rank = (node: string): number => (node === now.primary ? 0 : now.up.includes(node) ? 1 : 2);
  const kept = nodes.filter((node) => !leave.includes(node)).sort((a, b) => rank(a) - rank(b));
  return nodes.filter((node) => kept.slice(0, change.instances ?? instances).includes(node));
}
