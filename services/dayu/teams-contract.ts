import { z } from 'zod';
import { defineService, idempotentMethod, method } from '../kuafu/contract.ts';
import { nuwaNodeSchema } from '../nuwa/contract.ts';
import { internalsOf, teamResource } from '../zhongkui/owners-contract.ts';
import { applicationName, DayuError, ofApplication, ofProgram } from './contract.ts';

export const NAMES_PER_TEAM_MAX = 1_000;

/** The ports of the router that a member may choose. Feitian gives the next ones to guests and databases. */
export const TEAM_PORTS = { min: 1_024, max: 9_998 };

/** The calls of Dayu's master for members of teams, who have no rights on Dayu's records in Nuwa. */
export const dayuTeamsService = defineService('dayu-teams', {
  errors: DayuError,
  methods: {
    /** Gives all of the names to the team, or none. Without a team, it keeps teams from taking them. Errors: NameTaken. */
    claim: idempotentMethod({
      request: z.object({ applications: z.array(applicationName).min(1).max(100), team: z.string().optional() }),
      access: {
        operation: 'write',
        on: ({ applications, team }, cluster) =>
          team === undefined ? applications.map((each) => internalsOf(each, cluster)) : teamResource(team, cluster),
      },
    }),
    /** The applications of the teams on which the caller has a right. */
    owned: idempotentMethod({
      response: z.object({ owned: z.array(z.object({ application: z.string(), team: z.string() })) }),
      access: 'identified',
    }),
    /** The Nuwa node at a path below `/dayu`, or its children, without those that the caller may not see. */
    readNodes: idempotentMethod({
      request: z.object({ path: z.string().startsWith('/dayu/'), children: z.boolean() }),
      response: z.object({ nodes: z.array(nuwaNodeSchema) }),
      access: 'identified',
    }),
    /** The password of a database's user. That of the superuser is refused, because it can run programs on the nodes. */
    databasePassword: idempotentMethod({
      request: z.object({ database: z.string(), user: z.string() }),
      response: z.object({ password: z.string() }),
      access: { operation: 'write', on: ({ database }, cluster) => ofApplication({ application: `rds-${database}` }, cluster) },
    }),
    /** Deletes a volume set with its copies, if its record still has this version. */
    removeVolumeSet: method({
      request: z.object({ application: applicationName, id: z.string().regex(/^[a-z0-9-]+\/\d+$/), version: z.int() }),
      access: { operation: 'write', on: ofProgram },
    }),
  },
});
