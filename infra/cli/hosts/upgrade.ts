import type { Client } from '@temporalio/client';
import { type Command, Option } from 'commander';
import { messageOf } from '../../../services/base/errors.ts';
import { TRIAL_MS_DEFAULT, TRIAL_MS_MIN, UPGRADE_ID, UPGRADE_WORKFLOW } from '../../../services/hosts/upgrade-contract.ts';
import { callerIn } from '../../connect/caller.ts';
import { readClusterFile, withClusterConnection } from '../../connect/cluster.ts';
import { type Temporal, withTemporal } from '../../connect/temporal.ts';
import { controlOf, readHost } from '../../directory/host-file.ts';
import { idOfProgram, installProgram } from '../../hosts/programs.ts';
import { awaitAttempts } from '../../operations/running-attempts.ts';
import { sendUpdate } from '../../temporal/follow-workflow.ts';
import { hasEnded, runStatus, workflowInputOf } from '../../temporal/running-workflows.ts';
import { say, UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { upgradeLocalCluster } from '../cluster/upgrade-local.ts';
import { durationOption, waitForAttemptsOption } from '../shared/arguments.ts';
import { startAndFollow, startWorkflow } from '../shared/start-workflow.ts';
import { verb } from '../shared/verb.ts';
import { followUpgrade, UPGRADE_WORK } from './upgrade-view.ts';

interface Flags extends VerbOptions {
  check?: true;
  rollback?: true;
  irreversible?: true;
  force?: true;
  timeout?: number;
  waitForJobs: number;
}

export function register(program: Command): void {
  verb(
    program,
    'upgrade',
    'upgrade a running local cluster or cluster of hosts to the version of Feitian that runs this command',
    'feitian upgrade --check',
    'feitian upgrade',
    'feitian upgrade --rollback',
    'feitian upgrade --dir ../feitian-old/.feitian',
  )
    .option('--check', 'restart nothing: only make the checks; on hosts, also print the plan')
    .option('--rollback', 'on hosts: go back to the previous version; an upgrade that is running turns back')
    .addOption(
      new Option('--irreversible', 'on hosts: accept that the previous version cannot read the data afterwards').conflicts('rollback'),
    )
    .option('--force', 'on hosts: also if some are unhealthy, or the cluster cannot spare them; it may then stop answering')
    .addOption(
      durationOption('--timeout <time>', `on hosts: how long each may take to become healthy (default: ${TRIAL_MS_DEFAULT / 60_000}m)`),
    )
    .addOption(waitForAttemptsOption())
    .addHelpText('after', '\nIf a host or process does not become healthy, the cluster goes back to the version that it ran before.')
    .answer(upgrade);
}

async function upgrade(flags: Flags): Promise<void> {
  const { dir, check, rollback, irreversible, force, timeout: timeoutMs } = flags;
  if (timeoutMs !== undefined && timeoutMs < TRIAL_MS_MIN) throw new UsageError(`--timeout must be at least ${TRIAL_MS_MIN / 1_000}s`);
  if (!(await readClusterFile(dir)).hosts) {
    if (rollback) throw new UsageError('this cluster keeps no copy of its previous version; run "feitian upgrade" of that version');
    if (irreversible || force || timeoutMs)
      throw new UsageError('--irreversible, --force and --timeout need a cluster that "feitian init" has made');
    return await upgradeLocalCluster(flags);
  }
  if (await withTemporal(dir, (client, cluster) => abortIfRunning({ client, cluster }, flags))) return;
  const start = async (client: Client): ReturnType<typeof startWorkflow> => {
    const { user } = await callerIn(dir);
    const document = { to: rollback ? 'previous' : await installHere(dir), user, check, irreversible, force, timeoutMs };
    // A cluster that needs a rollback may be unable to answer.
    await withClusterConnection(dir, (connection) => awaitAttempts(connection, flags, say)).catch((error) =>
      say(`the running attempts are unknown: ${messageOf(error)}`),
    );
    const staticSummary = `${check ? 'check the ' : ''}${rollback ? 'rollback' : 'upgrade'} of the cluster`;
    const handle = await startWorkflow(client, UPGRADE_WORKFLOW, UPGRADE_ID, document, { staticSummary });
    say(`this goes on after Ctrl-C; "feitian work watch ${UPGRADE_ID}" shows it again`);
    return handle;
  };
  await startAndFollow({ ...flags, watch: true }, start, UPGRADE_WORK);
}

async function installHere(dir: string): Promise<string> {
  const host = readHost(dir);
  if (!host || !controlOf(host))
    throw new UsageError('install the new version on a control host, and run this command there; "feitian status" lists them');
  say('copying and compiling this version');
  return idOfProgram(await installProgram(host.layout, { withWorkflows: true }));
}

/** Only a plain `--rollback` is allowed during an upgrade. @returns whether one was running */
async function abortIfRunning(temporal: Temporal, flags: Flags): Promise<boolean> {
  const { client } = temporal;
  if (hasEnded(await runStatus(client, UPGRADE_ID))) return false;
  const handle = client.workflow.getHandle(UPGRADE_ID);
  const running = (await workflowInputOf(client, await handle.describe())) as { to: string; check?: boolean };
  if (!flags.rollback || flags.check || flags.force || flags.timeout || running.check || running.to === 'previous')
    throw new Error(
      `an upgrade is running. Follow it with "feitian work watch ${UPGRADE_ID}", or stop it with "feitian work cancel ${UPGRADE_ID}"`,
    );
  await sendUpdate(handle, 'abort');
  await followUpgrade('rolled-back')(handle, { id: UPGRADE_ID }, { ...flags, watch: true }, temporal);
  return true;
}
