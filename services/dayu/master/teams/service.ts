import { isDatabaseUnavailable } from '../../../base/database.ts';
import { type Implementation, KuafuError } from '../../../kuafu/contract.ts';
import { callerMay } from '../../../kuafu/guard-contract.ts';
import { implement, unavailableWhile } from '../../../kuafu/server.ts';
import { DatabaseRecords, passwordOf, readKey } from '../../../rds/client.ts';
import { teamResource } from '../../../zhongkui/owners-contract.ts';
import { removeVolumeSet } from '../../remove-volume-set.ts';
import { dayuTeamsService } from '../../teams-contract.ts';
import type { TeamsContext } from './context.ts';
import { allOwners, claim } from './names.ts';
import { readNodes } from './read-nodes.ts';

export function implementTeams(context: TeamsContext): Implementation {
  const { cluster, nuwa } = context;
  const guard = unavailableWhile(isDatabaseUnavailable, 'Postgres');
  return implement(dayuTeamsService, {
    claim: (request) => guard(() => claim(context, request.applications, request.team).then(() => ({})))(request),
    async owned(_, { caller }) {
      const hasRight = (team: string) =>
        ['read', 'write', 'run'].some((operation) => callerMay(caller, operation, teamResource(team, cluster)));
      return {
        owned: [...(await allOwners(context))].flatMap(([application, team]) => (team && hasRight(team) ? [{ application, team }] : [])),
      };
    },
    readNodes: async (request, { caller }) => ({ nodes: await readNodes(context, request, caller) }),
    async databasePassword({ database: name, user }) {
      const database = await new DatabaseRecords(nuwa).find(name);
      if (!database || !Object.hasOwn(database.users, user))
        throw new KuafuError('PermissionDenied', `only the administrator can log in to ${name} as ${user}`);
      return { password: passwordOf(await readKey(nuwa, database.id), database, user) };
    },
    removeVolumeSet: (request) => removeVolumeSet(context, request).then(() => ({})),
  });
}
