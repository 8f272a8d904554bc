/**
 * Builds the record (desired state) of a new RDS database, empty or restored from another database's backups. The record holds no secrets: a user's
 * `password` is the revision that set it. `build` is a counter whose increase lets the keepers choose other Postgres binaries.
 */
import { type Database, RdsError, SIZE_DEFAULT, VERSION_DEFAULT } from '../contract.ts';
import type { Create, Restore } from '../work-contract.ts';

/** A record without the fields that are assigned on creation: id, nodes and ports. */
export type Draft = Omit<Database, 'id' | 'nodes' | 'port' | 'readPort' | 'createdAtMs'> & { port?: number | undefined };

export function emptyDraft({ database: name, user: _, ...given }: Create): Draft {
  const chosen = { ...SIZE_DEFAULT, version: VERSION_DEFAULT, parameters: {}, ...given };
  const users = { [name]: { access: 'owner', password: 1 } } as const;
  return { ...chosen, name, revision: 1, state: 'creating', isReplicated: chosen.instances > 1, users, build: 1 };
}

/** A database that is restored under its own name replaces the removed one, and inherits its address and passwords. */
export const replacesSource = (name: string, source: Pick<Database, 'name'>): boolean => name === source.name;

/** `version`: the backup's major version, which may be older than the source's current one. */
export function restoredDraft({ from: _, to, ...given }: Restore, source: Database, version: number): Draft {
  const { id, name, backups, instances, cpu, memoryMiB, diskBytes, pool, keepMs, parameters } = source;
  const withBackups = backups ? { backups } : {};
  const draft = emptyDraft({ instances, cpu, memoryMiB, diskBytes, pool, keepMs, parameters, version, ...withBackups, ...given });
  const origin = { id, name, ...withBackups, moment: pointInTimeOf(to) };
  if (replacesSource(draft.name, source))
    return { ...draft, origin, users: source.users, revision: source.revision + 1, port: given.port ?? source.port };
  if (Object.hasOwn(source.users, draft.name)) throw new RdsError('NotPossible', `${name} has a user ${draft.name}; choose another name`);
  const { [name]: _owner, ...users } = source.users;
  return { ...draft, origin, users: { ...users, ...draft.users } };
}

export const pointInTimeOf = (to: Restore['to']): number | 'latest' => (to === 'latest' ? to : Date.parse(to));

/** Finds the database to restore from. Names can be reused, so it takes the newest one created by `pointInTime`. Errors: UnknownDatabase. */
export function sourceOf(all: readonly Database[], from: string, pointInTime: number | 'latest'): Database {
  const named = all
    .filter(({ name, id, state }) => state !== 'creating' && (name === from || id === from))
    .sort((a, b) => a.createdAtMs - b.createdAtMs);
  const found = named.findLast(({ createdAtMs }) => pointInTime === 'latest' || createdAtMs <= pointInTime) ?? named[0];
  if (!found) throw new RdsError('UnknownDatabase', `there is no database ${from}, and no backup of one; see: feitian rds ls`);
  return found;
}
