/** For `feitian status` and `health`: compares each service's desired state (`placements`, its assigned nodes) with what the nodes really run. */

import { resolve } from 'node:path';
import { shellWords } from '../../../services/base/shell-words.ts';
import type { Instance } from '../../../services/dayu/agent-contract.ts';
import { type Application, isKeeperRole } from '../../../services/dayu/contract.ts';
import { isAutomatic } from '../../../services/dayu/core/automatic-rollouts.ts';
import { oneLine } from '../../../services/dayu/core/details.ts';
import { countInstances, isRemovalUnfinished } from '../../../services/dayu/core/instances.ts';
import { bindingsIn } from '../../../services/dayu/core/rollback.ts';
import type { ClusterConnection } from '../../connect/cluster.ts';
import { AGENT_TIMEOUT_MS, askAgents, dayuMasterOf } from '../../connect/dayu.ts';
import { withTemporal } from '../../connect/temporal.ts';
import { isRunning } from '../../temporal/running-workflows.ts';

export interface Difference {
  application: string;
  problem: string;
  advice: string;
  /** Set if the unhealthy instance is the keeper of a database or guest, whose own status command has more details. */
  isOfKeeper?: true;
}

/** The report of one Dayu agent. `applications` are those that the agent knows it should run. */
export interface AgentReport {
  node: string;
  instances: Instance[];
  applications?: string[] | undefined;
}

const CALL_OPTIONS = { timeoutMs: AGENT_TIMEOUT_MS };

export const describeDifference = ({ problem, advice }: Difference): string => `${problem}; ${advice}`;

/** @returns one line per affected service, with advice */
export const describeMissingServices = async (connection: ClusterConnection, dir: string): Promise<string[]> =>
  (await findMissingServices(connection, dir)).map(describeDifference);

/** Compares the desired and actual state of the `given` applications, or of all. */
export async function findMissingServices(
  connection: ClusterConnection,
  dir: string,
  given?: readonly Application[],
): Promise<Difference[]> {
  const applications = given ?? ((await dayuMasterOf(connection).applications({}, CALL_OPTIONS)).applications as Application[]);
  if (applications.length === 0) return [];
  const [{ found: reports }, changing] = await Promise.all([
    askAgents(connection, async (agent, node) => [{ node, ...(await agent.instances({}, CALL_OPTIONS)) }]),
    beingChanged(applications, dir),
  ]);
  return applications.flatMap((each) => differenceOf(each, reports, { dir, isRollingOut: changing.includes(each) }) ?? []);
}

/** The applications with a manual rollout in progress. Asks Temporal, because a terminated rollout is still recorded as running. */
async function beingChanged(applications: readonly Application[], dir: string): Promise<Application[]> {
  const locked = applications.filter(({ rollout }) => rollout?.state === 'running' && !isAutomatic(rollout));
  if (locked.length === 0) return [];
  const running = await withTemporal(dir, (client) =>
    Promise.all(locked.map(({ rollout }) => isRunning(client, rollout!.workflowId, rollout!.runId))),
  ).catch(() => undefined);
  return locked.filter((_, i) => running?.[i] ?? true);
}

/** The first problem of a service, if any. During a rollout, only a role without any healthy instance counts as one. */
export function differenceOf(
  service: Application,
  reports: readonly AgentReport[],
  { dir, isRollingOut }: { dir: string; isRollingOut: boolean },
): Difference | undefined {
  const { application, placements, desired, rollout, stopped, held } = service;
  if (stopped || (isRollingOut && !desired)) return undefined;
  // Include `--dir`: without it, a command could find the original of a restored cluster instead.
  const command = (words: string): string => `feitian ${words} --dir ${shellWords([resolve(dir)])}`;
  const differenceWith = (problem: string, advice: string): Difference => ({ application, problem: `${application} ${problem}`, advice });
  const nodes = placements.map(({ node }) => node);
  if (isRemovalUnfinished(rollout))
    return nodes.length === 0
      ? undefined
      : differenceWith(`is not yet removed from ${nodes.join(', ')}`, `when they are up: ${command(`dayu remove ${application}`)}`);

  const unawareAgents = reports.filter(({ node, applications }) => nodes.includes(node) && applications?.includes(application) === false);
  if (unawareAgents.length > 0 && !isRollingOut && rollout?.state !== 'running')
    return differenceWith(`does not run on ${unawareAgents.map(({ node }) => node).join(', ')}`, howToStart(service, command));

  const instances = reports.flatMap((report) => report.instances).filter((instance) => instance.application === application);
  const counts = Object.entries(countInstances(service, instances));
  const degraded = counts.filter(([, { healthy, wanted }]) => healthy < wanted && !(isRollingOut && healthy > 0));
  const releases = new Set(placements.map(({ version, configuration }) => `${version} with configuration ${configuration}`));
  const isHalfway = releases.size > 1 && placements.some((placement) => placement.instances) && !isRollingOut;
  const finishAdvice = `lost instances are not replaced until you choose one: ${command(`dayu deploy ${application} VERSION --wait`)}`;
  if (degraded.length > 0) {
    const numbers = degraded.map(([role, { healthy, wanted }]) => `${healthy} of ${wanted} instances of ${role}`).join(' and ');
    const cause = causeOf(service, reports, instances);
    const advice = held ? howToStart(service, command) : `see: ${command(`dayu status ${application}`)}`;
    const difference = differenceWith(
      `has ${numbers} healthy${cause ? ` (${cause})` : ''}`,
      isHalfway ? `it runs several versions, and ${finishAdvice}` : advice,
    );
    return keeperCommand(service) ? { ...difference, isOfKeeper: true } : difference;
  }
  if (isHalfway) return differenceWith(`runs ${[...releases].join(' and ')}, because a rollout stopped halfway`, finishAdvice);
  const choosesNodes = Object.values(service.releases.find(({ version }) => version === desired?.version)?.descriptor.roles ?? {}).some(
    (role) => role.instances !== undefined,
  );
  if (!desired || choosesNodes || nodes.length > 0 || isRollingOut) return undefined;
  const deploy = command(`dayu deploy ${application} ${desired.version} --nodes NODE --wait`);
  return differenceWith('runs nowhere, because its nodes have left the cluster', `remove it, or choose a node: ${deploy}`);
}

/** Why instances are missing. `held`: the service has not been started since a restore. An automatic rollout is one that Dayu started itself. */
function causeOf({ placements, rollout, held }: Application, reports: readonly AgentReport[], instances: readonly Instance[]): string {
  if (held) return 'the cluster was restored from a backup';
  const unreachable = placements.map(({ node }) => node).filter((node) => !reports.some((report) => report.node === node));
  if (unreachable.length > 0) return `no answer from ${unreachable.join(', ')}`;
  const unhealthy = instances.find(({ state }) => state !== 'healthy');
  if (unhealthy) return `${unhealthy.state} on ${unhealthy.node}${unhealthy.message ? `: ${oneLine(unhealthy.message)}` : ''}`;
  if (rollout?.state === 'running') return `${rollout.workflowId} is under way`;
  if (!rollout || !isAutomatic(rollout)) return '';
  return `${rollout.reason ? oneLine(rollout.reason) : 'no node has free capacity'}; Dayu keeps trying`;
}

/** The `feitian` arguments that run the keeper, if the service is a database or an ECS guest. */
const keeperCommand = ({ releases }: Application): string[] | undefined =>
  Object.values(releases[0]!.descriptor.roles).find(isKeeperRole)?.command;

function howToStart(service: Application, command: (words: string) => string): string {
  const { application, placements } = service;
  const [program, , name] = keeperCommand(service) ?? [];
  if (program === 'ecs') return `it is a guest; to start it: ${command(`ecs start ${name}`)}`;
  if (program !== undefined) return 'it is a database, and its files are not there; see "When all instances are lost" in docs/databases.md';
  const isMixed = placements.some(({ version }) => version !== placements[0]!.version);
  const bindings = service.held ? bindingsIn(service.configuration).join(', ') : '';
  // A restored service's variables may still point to the original's services. `start` would reuse these bindings, so suggest `deploy`.
  const version = (!isMixed && service.desired?.version) || 'VERSION';
  const caution =
    bindings &&
    `its variables ${bindings} may still lead to the original's databases and services, so read "Bindings" in docs/backup.md first; `;
  return `${caution}to start it: ${command(`dayu ${isMixed || bindings ? `deploy ${application} ${version}` : `start ${application}`} --wait`)}`;
}
