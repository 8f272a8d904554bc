/**
 * Teams own Dayu's applications: services, apps, pipelines, databases and guests. A right on `dayu://CLUSTER/@TEAM` also holds for
 * `dayu://CLUSTER/APP` of each application that the team owns, but for nothing below that name.
 */
import { resourceOf } from '../kuafu/resource-contract.ts';

/** Nuwa has one node for each claimed name. Its value is the team, or empty for none. It outlives the application, as volumes and backups do. */
export const OWNERS_PATH = '/dayu/owners';

/** This Nuwa node tells a team from an ordinary quota group. */
export const teamPath = (team: string): string => `/fuxi/teams/${team}`;

export const TEAMS_DIRECTORY = '/teams';

export const teamDirectory = (team: string): string => `${TEAMS_DIRECTORY}/${team}`;

export const teamResource = (team: string, cluster: string): string => resourceOf('dayu', cluster, `@${team}`);

/** The resource of calls that could reach beyond the application. A right that was granted on the application covers it; ownership does not. */
export const internalsOf = (application: string, cluster: string): string => resourceOf('dayu', cluster, application, 'internal');

/** Whether the name is that of a database or a guest. Their keepers run with the node's key. */
export const isKeeperName = (application: string): boolean => /^(rds|ecs)-/.test(application);

export const PIPELINE_PREFIX = 'pipeline-';

/** A local copy of the owners. */
export interface Owners {
  teamOf(application: string): string | undefined;
  applicationsOf(team: string): string[];
  /** Records a claim that has just succeeded, before Nuwa's watch reports it. */
  note(application: string, team: string): void;
}
