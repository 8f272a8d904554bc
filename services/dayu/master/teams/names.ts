/** The owners of names. Creating a name's node in Nuwa decides a race. A name that is in use but has no node belongs to no team. */
import { eq } from 'drizzle-orm';
import { ignoreCodes } from '../../../base/errors.ts';
import { Guests } from '../../../ecs/client.ts';
import { lockPath as guestLockPath } from '../../../ecs/contract.ts';
import { DATABASES_PATH, lockPath as databaseLockPath } from '../../../rds/contract.ts';
import { OWNERS_PATH } from '../../../zhongkui/owners-contract.ts';
import { childrenOf } from '../../agent/volume-sets.ts';
import { DayuError } from '../../contract.ts';
import { isReservedName } from '../../core/team-limits.ts';
import { applications } from '../../tables.ts';
import { NAMES_PER_TEAM_MAX } from '../../teams-contract.ts';
import type { TeamsContext } from './context.ts';

const pathOf = (application: string): string => `${OWNERS_PATH}/${application}`;

/** Reads the owner from Nuwa, and updates the guard's copy, which may not know yet of a claim at another master. */
export async function teamOwning({ nuwa, owners }: TeamsContext, application: string): Promise<string | undefined> {
  const node = await nuwa.get(pathOf(application)).catch(ignoreCodes('NoNode'));
  const team = Buffer.from(node?.value ?? []).toString();
  if (team) owners?.note(application, team);
  return team || undefined;
}

/** The team of each claimed name; empty for none. */
export async function allOwners({ nuwa }: TeamsContext): Promise<Map<string, string>> {
  const nodes = await childrenOf(nuwa, OWNERS_PATH);
  return new Map(nodes.map(({ path, value }) => [path.slice(OWNERS_PATH.length + 1), Buffer.from(value).toString()]));
}

export const namesOwnedBy = (owners: Map<string, string>, team: string): string[] =>
  [...owners.keys()].filter((name) => owners.get(name) === team);

/** Errors: NameTaken. */
export async function claim(context: TeamsContext, names: readonly string[], team = ''): Promise<void> {
  for (;;) {
    const owners = await allOwners(context);
    const taken = names.find((name) => (owners.get(name) ?? team) !== team);
    if (taken) throw nameTaken(taken, team ? 'is taken' : `belongs to the team ${owners.get(taken)}`);
    const free = [...new Set(names)].filter((name) => !owners.has(name));
    if (free.length === 0) break;
    if (team && namesOwnedBy(owners, team).length + free.length > NAMES_PER_TEAM_MAX)
      throw new DayuError('NameTaken', `a team can own ${NAMES_PER_TEAM_MAX} names; use one again that ${team} has had`);
    for (const name of team ? free : []) {
      if (isReservedName(name)) throw nameTaken(name, 'is reserved');
      if ((await isInUse(context, name)) && (await teamOwning(context, name)) !== team) throw nameTaken(name, 'is taken');
    }
    const creations = free.map((name) => ({ kind: 'create', path: pathOf(name), value: Buffer.from(team), parents: true }) as const);
    if (await context.nuwa.transact(creations).catch(ignoreCodes('NodeExists'))) break;
  }
  for (const name of names) context.owners?.note(name, team);
}

const nameTaken = (name: string, why: string): DayuError => new DayuError('NameTaken', `the name ${name} ${why}; choose another one`);

/** Dayu keeps the row of an application that was removed. */
export const isRegistered = async ({ db }: TeamsContext, application: string): Promise<boolean> =>
  (await db.$count(applications, eq(applications.name, application))) > 0;

/** A new database or guest has first a lock, then a record, and then a release. */
async function isInUse(context: TeamsContext, application: string): Promise<boolean> {
  const { nuwa } = context;
  const exists = (path: string) => nuwa.get(path).catch(ignoreCodes('NoNode'));
  const [, kind, name = ''] = /^(rds|ecs)-(.+)$/.exec(application) ?? [];
  if (kind === 'rds' && ((await exists(databaseLockPath(name))) || (await exists(`${DATABASES_PATH}/${name}`)))) return true;
  if (kind === 'ecs' && (await exists(guestLockPath(name)))) return true;
  if (kind === 'ecs' && (await new Guests(nuwa).list()).some((guest) => guest.name === name || guest.group === name)) return true;
  return await isRegistered(context, application);
}
