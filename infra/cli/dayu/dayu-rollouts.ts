import type { Client } from '@temporalio/client';
import { type Command, InvalidArgumentError } from 'commander';
import { newId } from '../../../services/base/ids.ts';
import {
  type Application,
  DayuError,
  type HistoryEntry,
  type RemovalDocument,
  type RolloutDocument,
  type RolloutProgress,
  type RolloutRecord,
  type RolloutResult,
} from '../../../services/dayu/contract.ts';
import { isAutomatic } from '../../../services/dayu/core/automatic-rollouts.ts';
import { withClusterConnection } from '../../connect/cluster.ts';
import { dayuMasterOf } from '../../connect/dayu.ts';
import { onTemporal, withTemporal } from '../../connect/temporal.ts';
import { followProgress, sendUpdate } from '../../temporal/follow-workflow.ts';
import { isRunning, runStatus } from '../../temporal/running-workflows.ts';
import { startRollout } from '../../temporal/start-rollout.ts';
import { workflowSummary } from '../../temporal/workflow-summary.ts';
import { print, printJson, SilentFailure, say, UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { quantity } from '../../terminal/units.ts';
import { duration, list } from '../shared/arguments.ts';
import { requiresOption } from '../shared/requires-option.ts';
import {
  createWaitAndReport,
  type StartOptions,
  startAndFollow,
  startWorkflow,
  type WaitStrategy,
  withWaitOptions,
} from '../shared/start-workflow.ts';
import { type Verb, verb } from '../shared/verb.ts';
import { registerTrafficVerbs } from './dayu-traffic.ts';
import { newRolloutId, type RolloutFlags, readRolloutDocument, rolloutDocument } from './rollout-document.ts';
import { describeRollout, rolloutTable } from './rollout-view.ts';
import { type RuleFlags, readRulesDocument, rulesDocument, setRules } from './scaling-rules.ts';
import { watchRollout } from './watch-rollout.ts';

const REMOVAL_WORKFLOW_TYPE = 'dayuRemove';

type UserOptions = StartOptions & { user?: string };
type DeployOptions = StartOptions & RolloutFlags & { set?: Record<string, string> };

/** The `feitian dayu` commands that start, show and control rollouts. `placements` are a service's assigned nodes; `desired` is its target version. */
export function registerRolloutVerbs(dayu: Command): void {
  registerTrafficVerbs(dayu);
  startVerb(
    dayu,
    'deploy <application> [version]',
    'roll a version out to the nodes, wave by wave; or `deploy <file>`: start the rollout that a document describes (- is standard input)',
    'feitian dayu deploy hello 2.0.0 --watch',
    'feitian dayu deploy hello 2.0.0 --nodes node-1,node-2 --bake 30s --approval',
    'feitian dayu deploy infra/examples/hello-rollout.json --wait',
  )
    .option('--nodes <a,b>', 'roll out to these nodes (default: where it runs, or all nodes when it runs nowhere)', list)
    .option('--racks <a,b>', 'roll out to all nodes of these racks', list)
    .option('--canary <n>', 'number of nodes in the first wave; 0 skips it (default: 1)', number)
    .option('--wave-size <n|%>', 'number or percentage of nodes in each later wave (default: 50%)', countOrPercent)
    .option('--max-unavailable <n|%>', 'how many nodes may be without a healthy instance at the same time (default: 1)', countOrPercent)
    .option('--bake <time>', 'how long each wave must stay healthy, such as 10s or 2m (default: 10s)', duration)
    .option('--healthy-within <time>', 'how long an instance may take to become healthy (default: 30s)', duration)
    .option('--health <path>', 'new instances must answer it with 200 to 299; "none" judges no answers (default: / must not answer 5xx)')
    .option('--traffic <%,%>', 'shares of the requests that the canary gets, each for the time of --bake, such as 10%,50%', list)
    .option('--approval', 'wait for `feitian dayu approve` after the canary')
    .option('--on-failure <what>', 'rollback, or pause to let you decide (default: rollback)')
    .option('--set <KEY=VALUE>', 'change the configuration first; can be repeated', assignment)
    .answer(async (name: string, version: string | undefined, options: DeployOptions) => {
      const document = version === undefined ? await readRolloutDocument(name, options) : rolloutDocument(name, version, options);
      const { set } = options;
      if (set) {
        const user = options.user ?? document.user ?? 'default';
        await withClusterConnection(options.dir, (connection) =>
          dayuMasterOf(connection).configure({ application: document.application, values: set, user }),
        );
      }
      await startAndReport(document, options);
    });

  startVerb(
    dayu,
    'scale <application> [counts...]',
    'change how many instances run in the cluster: a number for all roles, or ROLE=NUMBER for some; or have a rule change it: --rule, or `scale <file>`',
    'feitian dayu scale shop 3',
    'feitian dayu scale shop web=5 worker=2 --wait',
    'feitian dayu scale shop --rule requests --target 20 --min 0 --max 10',
    'feitian dayu scale shop --rule none',
  )
    .option(
      '--rule <what>',
      'scale by requests (under way), rate (requests a second), cpu (percent of its share) or files; none ends the rule',
    )
    .option('--target <n>', 'how many of them each instance should have', number)
    .option('--min <n>', 'at least so many instances; 0 ends all when there is nothing to do (default: 1)', number)
    .option('--max <n>', 'at most so many instances', number)
    .option('--pattern <pattern>', 'for files: those in Pangu that wait, such as /inbox/*')
    .option('--calm <time>', 'instances end when fewer have been enough for this time (default: 5m)', duration)
    .option('--role <role>', 'only this role gets the rule')
    .hook('preAction', requiresOption('--rule', '--target', '--min', '--max', '--pattern', '--calm', '--role'))
    .answer(async (application: string, counts: string[], options: UserOptions & RuleFlags & { role?: string }) => {
      if (counts.length === 0 && options.rule === undefined) return await setRules(await readRulesDocument(application), options);
      const { roles, versions: _versions, scaling = {}, ...deployed } = await currentDeployment(application, options);
      if (options.rule !== undefined) {
        if (counts.length > 0) throw new UsageError('give either numbers or a rule');
        return await setRules(rulesDocument(application, options.role === undefined ? roles : [options.role], options), options);
      }
      const instances = parseCounts(counts, roles);
      await removeScalingRules(
        application,
        Object.keys(scaling).filter((role) => Object.hasOwn(instances, role)),
        options,
      );
      // Scaling does not restart the instances that stay, so all nodes can change at once.
      await startAndReport({ ...allNodesRollout(application, deployed, options), instances }, options);
    });

  startVerb(
    dayu,
    'stop <application>',
    'end all instances of a service; what runs where, its releases and configuration stay',
    'feitian dayu stop hello --wait',
  ).answer(async (application: string, options: UserOptions) => {
    const { version } = await currentDeployment(application, options);
    await startAndReport({ ...allNodesRollout(application, { version }, options), stop: true }, options);
  });

  startVerb(dayu, 'start <application>', 'start the instances again that `stop` has ended', 'feitian dayu start hello --wait').answer(
    async (application: string, options: UserOptions) => {
      const { roles: _roles, scaling: _scaling, versions, ...deployed } = await currentDeployment(application, options);
      if (versions.length > 1)
        throw new Error(`${application} has nodes with ${versions.join(' and ')}; deploy the version that all of them should run`);
      await startAndReport(allNodesRollout(application, deployed, options), options);
    },
  );

  startVerb(
    dayu,
    'restart <application>',
    'start all instances of a service anew, wave by wave, with the newest configuration',
    'feitian dayu restart hello --watch',
  ).answer(async (application: string, options: UserOptions) => {
    const { version } = await currentDeployment(application, options);
    const flags = { canary: 0, bake: 0, user: options.user };
    await startAndReport({ ...rolloutDocument(application, version, flags), restart: true }, options);
  });

  startVerb(
    dayu,
    'rollback <application>',
    'undo the running rollout; when none runs, roll out the previous version with the settings that it had. Secrets and addresses stay',
    'feitian dayu rollback hello --watch',
    'feitian dayu rollback hello --to 1.0.0',
  )
    .option('--to <version>', 'roll back to this version')
    .answer(async (application: string, options: UserOptions & { to?: string }) => {
      const { state, entries } = await withClusterConnection(options.dir, async (connection) => {
        const master = dayuMasterOf(connection);
        return { state: await master.application({ application }), ...(await master.history({ application, limit: 1_000 })) };
      });
      const { rollout } = state;
      if (rollout?.state === 'running' && options.to === undefined && (await stillRuns(rollout, options))) {
        say('the nodes return to the version, settings and secrets that they had before this rollout');
        return await updateRollout(application, 'rollback', options);
      }
      if (options.to === undefined && rollout?.state === 'rolledBack' && !isAutomatic(rollout))
        throw new DayuError(
          'UnknownVersion',
          `the last rollout of ${application}, to ${rollout.version}, was already rolled back; to go further back, name a version with --to`,
        );
      const version = options.to ?? versionBefore(state, entries);
      // No health check: a rollback must work even while every version answers with errors.
      const document = rolloutDocument(application, version, { user: options.user, health: 'none' });
      const request = { application, version, user: document.user ?? 'default' };
      const { configuration, changes } = await withClusterConnection(options.dir, (connection) =>
        dayuMasterOf(connection).prepareRollback(request),
      );
      if (changes.length > 0) say([`${application} returns to ${version}:`, ...changes].join('\n  '));
      await startAndReport({ ...document, configuration }, options);
    });

  verb(
    dayu,
    'watch <application>',
    'show the running or last rollout until it has ended; exit code 1 if it failed',
    'feitian dayu watch hello',
  ).answer(async (application: string, options: VerbOptions) => {
    const { rollout } = await withClusterConnection(options.dir, (connection) => dayuMasterOf(connection).application({ application }));
    if (!rollout) throw new Error(`${application} has no rollout yet; start one with: feitian dayu deploy ${application} <version>`);
    await withTemporal(options.dir, async (client, cluster) => {
      const { workflowId, runId } = rollout;
      if ((await runStatus(client, workflowId, runId)) === undefined) return printStoredRollout(rollout, options);
      const handle = client.workflow.getHandle(workflowId, runId);
      await ROLLOUT_REPORTER.waitAndReport(handle, { id: workflowId }, { ...options, watch: true }, { client, cluster });
    });
  });

  verb(
    dayu,
    'remove <application>',
    'stop a service on all its nodes; its releases and configuration stay, so it can be deployed again',
    'feitian dayu remove hello',
  )
    .recordsUser()
    .run(onTemporal, async ({ client, cluster }, application: string, { user, ...options }: VerbOptions & { user: string }) => {
      const document: RemovalDocument = { application, user };
      const id = newId(`remove-${application}`);
      const handle = await startWorkflow(client, REMOVAL_WORKFLOW_TYPE, id, document, {
        staticSummary: workflowSummary(REMOVAL_WORKFLOW_TYPE, application),
      });
      await ROLLOUT_REPORTER.waitAndReport(handle, { id }, options, { client, cluster });
    });

  const updates = {
    pause: 'start no further nodes of the running rollout',
    resume: 'continue after a pause; failed nodes are tried again',
    approve: 'accept the canary and continue with the other waves',
    abort: 'stop the running rollout and leave the nodes as they are',
  } as const;
  for (const [update, description] of Object.entries(updates))
    verb(dayu, `${update} <application>`, description, `feitian dayu ${update} hello`).answer((application: string, options: VerbOptions) =>
      updateRollout(application, update, options),
    );
}

function startVerb(dayu: Command, usage: string, description: string, ...examples: string[]): Verb {
  return withWaitOptions(
    verb(dayu, usage, description, ...examples)
      .option('--id <id>', 'workflow id (default: rollout-<application>-<short random id>)')
      .recordsUser(),
  );
}

const ROLLOUT_REPORTER: WaitStrategy = {
  waitAndReport: createWaitAndReport<RolloutProgress, RolloutResult>({
    watch: watchRollout,
    describe: ({ progress, result }) => {
      const table = progress && Object.keys(progress.nodes).length > 0 ? [rolloutTable(progress)] : [];
      if (!result) return table[0];
      const { outcome, nodes, reason } = result;
      return [...table, `${outcome}: ${quantity(Object.keys(nodes).length, 'node')}${reason ? ` (${reason})` : ''}`].join('\n');
    },
  }),
  // An invalid document fails during planning. Once planning has succeeded, the rollout continues without this command.
  waitForEarlyEnd: (handle) => followProgress<RolloutProgress>(handle, ({ phase }) => phase !== 'planning' && phase !== 'failed'),
};

const startAndReport = (document: RolloutDocument, options: StartOptions): Promise<void> =>
  startAndFollow(
    options,
    (client) => startUnlessRunning(client, options.id ?? newRolloutId(document.application), document),
    ROLLOUT_REPORTER,
  );

async function startUnlessRunning(client: Client, workflowId: string, document: RolloutDocument) {
  try {
    return await startRollout(client, workflowId, document);
  } catch (error) {
    if ((error as Error).name !== 'WorkflowExecutionAlreadyStartedError') throw error;
    throw new Error(`a rollout with the id ${workflowId} is running; see it with: feitian dayu watch ${document.application}`, {
      cause: error,
    });
  }
}

/** Prints a rollout from the master's record, for when Temporal has already deleted its workflow. */
function printStoredRollout(rollout: RolloutRecord, { json }: VerbOptions): void {
  if (json) printJson(rollout);
  else print(describeRollout(rollout, Date.now()));
  if (rollout.state === 'failed' || rollout.state === 'running') throw new SilentFailure();
}

/** The master records a rollout as running until its workflow reports the end. A terminated workflow never reports it, so ask Temporal. */
function stillRuns({ workflowId, runId }: RolloutRecord, { dir }: VerbOptions): Promise<boolean> {
  return withTemporal(dir, (client) => isRunning(client, workflowId, runId));
}

/** Sends an update to the running rollout. */
async function updateRollout(application: string, update: string, options: StartOptions): Promise<void> {
  const { rollout } = await withClusterConnection(options.dir, (connection) => dayuMasterOf(connection).application({ application }));
  if (rollout?.state !== 'running')
    throw new Error(`no rollout of ${application} is running; see the last one with: feitian dayu status ${application}`);
  const { workflowId, runId } = rollout;
  if (!(await stillRuns(rollout, options)))
    throw new Error(
      `the workflow ${workflowId} has ended without finishing the rollout, and left the nodes as they are; to continue, run feitian dayu rollback ${application}, or deploy the version that you want`,
    );
  await withTemporal(options.dir, async (client, cluster) => {
    const handle = client.workflow.getHandle(workflowId, runId);
    await sendUpdate(handle, update);
    const sent = { id: workflowId, runId, update };
    if (!options.json) print(`${workflowId}: ${update}`);
    if (options.watch || options.wait) await ROLLOUT_REPORTER.waitAndReport(handle, sent, options, { client, cluster });
    else if (options.json) printJson(sent);
  });
}

/**
 * The version to roll back to: the newest successfully deployed version that is not already on all nodes. After a complete rollout that is the
 * previous version; after a rollout that stopped halfway, it is the last good one.
 */
export function versionBefore({ application, placements, desired }: Application, entries: readonly HistoryEntry[]): string {
  const done = entries.flatMap(({ outcome, version }) => (outcome === 'done' && version ? [version] : []));
  const current = placements.length === 0 && desired ? [desired] : placements;
  const version = done.find((candidate) => current.some((each) => each.version !== candidate));
  if (version !== undefined) return version;
  throw new DayuError(
    'UnknownVersion',
    `the history of ${application} has no successful version before the current one; name a version with --to`,
  );
}

/** A rollout that changes all nodes at the same time. */
function allNodesRollout(
  application: string,
  deployed: { version: string; configuration?: number },
  { user }: { user?: string | undefined },
): RolloutDocument {
  const flags = { canary: 0, waveSize: '100%', maxUnavailable: '100%', bake: 0, user };
  return { ...rolloutDocument(application, deployed.version, flags), ...deployed };
}

/** Removes the autoscaling rules of these roles, which would otherwise soon override a count set by hand. */
async function removeScalingRules(application: string, roles: readonly string[], { dir }: VerbOptions): Promise<void> {
  if (roles.length === 0) return;
  const rules = Object.fromEntries(roles.map((role) => [role, null]));
  await withClusterConnection(dir, (connection) => dayuMasterOf(connection).setScaling({ application, rules }));
  process.stderr.write(`feitian: the rule for ${roles.join(' and ')} has ended\n`);
}

interface CurrentDeployment extends Pick<Application, 'scaling'> {
  version: string;
  configuration?: number;
  roles: string[];
  /** More than one if a rollout has stopped halfway. */
  versions: string[];
}

/** The version that runs now or ran last, with its roles. */
async function currentDeployment(application: string, { dir }: VerbOptions): Promise<CurrentDeployment> {
  const { placements, desired, releases, rollout, scaling } = await withClusterConnection(dir, (connection) =>
    dayuMasterOf(connection).application({ application }),
  );
  const deployed = placements[0] ?? desired;
  const version = deployed?.version ?? rollout?.version;
  const release = releases.find((each) => each.version === version);
  if (!release)
    throw new Error(
      `${application} does not run yet; start it with: feitian dayu deploy ${application} ${releases[0]?.version ?? '<version>'}`,
    );
  const configuration = deployed ? { configuration: deployed.configuration } : {};
  const versions = [...new Set(placements.map((placement) => placement.version))];
  return { version: release.version, ...configuration, roles: Object.keys(release.descriptor.roles), versions, scaling };
}

function parseCounts(counts: readonly string[], roles: readonly string[]): Record<string, number> {
  return Object.fromEntries(
    counts.flatMap((text) => {
      const [, role, countOrPercent] = /^(?:([^=]+)=)?(\d+)$/.exec(text) ?? [];
      if (countOrPercent === undefined) throw new UsageError(`${text} is neither a number nor ROLE=NUMBER`);
      return (role === undefined ? roles : [role]).map((name) => [name, Number(countOrPercent)]);
    }),
  );
}

function number(text: string): number {
  if (!/^-?\d+(\.\d+)?$/.test(text)) throw new InvalidArgumentError('not a number.');
  return Number(text);
}

const countOrPercent = (text: string): number | string => (/^-?\d+$/.test(text) ? Number(text) : text);

function assignment(text: string, before: Record<string, string> = {}): Record<string, string> {
  const at = text.indexOf('=');
  if (at < 1) throw new InvalidArgumentError('not KEY=VALUE.');
  return { ...before, [text.slice(0, at)]: text.slice(at + 1) };
}
