import { writeFile } from 'node:fs/promises';
import type { Command } from 'commander';
import { packDirectory } from '../../../services/dayu/client.ts';
import { type Application, packagePath, type RolloutProgress } from '../../../services/dayu/contract.ts';
import { withClusterConnection, withPangu } from '../../connect/cluster.ts';
import { dayuMasterOf, instancesOf, onDayu, warnUnreachable } from '../../connect/dayu.ts';
import { withTemporal } from '../../connect/temporal.ts';
import { queryProgress } from '../../temporal/follow-workflow.ts';
import { hasEnded, runStatus } from '../../temporal/running-workflows.ts';
import { UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { formatBytes } from '../../terminal/units.ts';
import { positiveNumber, wholeNumber } from '../shared/arguments.ts';
import { verb } from '../shared/verb.ts';
import { registerInstanceVerbs } from './dayu-instances.ts';
import { registerNodeVerbs } from './dayu-nodes.ts';
import { registerRolloutVerbs } from './dayu-rollouts.ts';
import { registerSecretVerbs } from './dayu-secrets.ts';
import { registerVolumeVerbs } from './dayu-volumes.ts';
import { describeDifference, findMissingServices } from './missing-services.ts';
import {
  type ApplicationStatus,
  applicationTable,
  describeApplication,
  historyTable,
  type ListedApplication,
  variablesOf,
} from './rollout-view.ts';
import { sendRelease } from './send-release.ts';

/** `feitian dayu …`: packages, configuration and status of services. The commands for rollouts are in dayu-rollouts.ts. */
export function register(program: Command): void {
  const dayu = program.command('dayu').description('services on the nodes: packages, releases, configuration, rollouts');

  verb(
    dayu,
    'pack <directory>',
    'make a package from a directory with a dayu.json, store it in Pangu and register it as a release',
    'feitian dayu pack infra/examples/hello-service',
  )
    .option('--out <file>', 'also write the package to this file')
    .answer(
      pack,
      ({ application, version, created, team, digest, bytes }) =>
        `${application} ${version}${team ? `, of the team ${team}` : ''}${created ? '' : ', already registered'}\n${digest}\n${formatBytes(bytes)}`,
    );

  registerRolloutVerbs(dayu);
  registerInstanceVerbs(dayu);
  registerNodeVerbs(dayu);

  verb(
    dayu,
    'status [application]',
    'show releases, configuration, what runs on which node, and the running or last rollout',
    'feitian dayu status hello',
  ).answer(status, (found) => {
    if (!Array.isArray(found)) return describeApplication(found, Date.now());
    return found.length > 0 ? applicationTable(found) : 'there are no services';
  });

  verb(dayu, 'history <application>', 'list the events of a service, newest first', 'feitian dayu history hello --limit 20')
    .option('--limit <n>', 'number of events', wholeNumber, 50)
    .run(
      onDayu,
      async (master, application: string, { limit }: VerbOptions & { limit: number }) =>
        (await master.history({ application, limit })).entries,
      historyTable,
    );

  verb(
    dayu,
    'configure <application> <changes...>',
    'set (KEY=VALUE) or remove (KEY-) environment variables of all instances; takes effect with the next rollout',
    'feitian dayu configure hello GREETING=welcome OLD_NAME-',
  )
    .recordsUser()
    .answer(
      (application: string, changes: string[], { dir, user }: VerbOptions & { user: string }) => {
        const values = Object.fromEntries(changes.map(parseChange));
        return withClusterConnection(dir, (connection) => dayuMasterOf(connection).configure({ application, values, user }));
      },
      (configuration, application) =>
        [`configuration ${configuration.version} of ${application}`, ...variablesOf(configuration)].join('\n'),
    );

  verb(
    dayu,
    'prune <application>',
    'remove old releases with their packages; those that run, or that a rollback returns to, stay',
    'feitian dayu prune hello --keep 5',
  )
    .option('--keep <n>', 'number of the newest releases that stay', positiveNumber, 10)
    .run(
      onDayu,
      async (master, application: string, { keep, dir }: VerbOptions & { keep: number }) => {
        const { versions, digests } = await master.removeReleases({ application, keep });
        await withPangu(dir, async (pangu) => {
          for (const digest of digests) await pangu.rm(packagePath(digest), { force: true });
        });
        return versions;
      },
      (versions, application) => (versions.length > 0 ? `removed ${versions.join(', ')}` : `${application} has no old releases`),
    );

  registerSecretVerbs(dayu);
  registerVolumeVerbs(dayu);
}

async function pack(directory: string, options: VerbOptions & { out?: string }) {
  const packed = await packDirectory(directory);
  if (options.out) await writeFile(options.out, packed.archive);
  const { digest, bytes } = packed;
  const { release, created, team } = await withClusterConnection(options.dir, (connection) => sendRelease(connection, packed));
  const { application, version } = release;
  return { application, version, digest, bytes, created, team, out: options.out };
}

/** Lists all services, or returns the full status of the named one. `silent`: the nodes that did not answer. */
function status(name: string | undefined, { dir, json }: VerbOptions): Promise<ListedApplication[] | ApplicationStatus> {
  return withClusterConnection(dir, async (connection) => {
    const master = dayuMasterOf(connection);
    const withProblems = async (applications: Application[]): Promise<ListedApplication[]> => {
      const differences = await findMissingServices(connection, dir, applications);
      return applications.map((each) => ({
        ...each,
        problems: differences.filter(({ application }) => application === each.application).map(describeDifference),
      }));
    };
    if (name === undefined) return await withProblems((await master.applications({})).applications);
    const application = (await withProblems([await master.application({ application: name })]))[0]!;
    const { instances, silent } = await instancesOf(connection, name);
    if (silent.length > 0 && !json) warnUnreachable(silent);
    return { ...application, instances, silent, ...(await rolloutProgressOf(dir, application)) };
  });
}

/** Progress of the running rollout, if its workflow answers. A terminated workflow can't tell the master, so its status is `endedUnsaid`. */
async function rolloutProgressOf(dir: string, { rollout }: Application): Promise<Pick<ApplicationStatus, 'progress' | 'endedUnsaid'>> {
  if (rollout?.state !== 'running') return {};
  return withTemporal(dir, async (client) => {
    const handle = client.workflow.getHandle(rollout.workflowId, rollout.runId);
    const status = await runStatus(client, rollout.workflowId, rollout.runId);
    if (hasEnded(status)) return { endedUnsaid: status ?? 'some days ago' };
    const progress = await queryProgress<RolloutProgress>(handle);
    return progress ? { progress } : {};
  });
}

/** Parses `KEY=VALUE` (set) or `KEY-` (remove). */
function parseChange(text: string): [string, string | null] {
  const [, name, value] = /^([A-Za-z_][A-Za-z0-9_]*)(?:=(.*)|-)$/s.exec(text) ?? [];
  if (name === undefined) throw new UsageError(`${text} is neither KEY=VALUE nor KEY-`);
  return [name, value ?? null];
}
