import type { Command } from 'commander';
import { messageOf } from '../../../services/base/errors.ts';
import { formatCount } from '../../../services/base/units.ts';
import { type Anomaly, EVENTS_DEFAULT, EVENTS_MAX, eventsLimit } from '../../../services/shennong/contract.ts';
import { remedyTargetOf } from '../../../services/shennong/core/remedy-targets.ts';
import { describeCause, stateName } from '../../../services/shennong/core/status/describe.ts';
import type { JobProblem } from '../../../services/shennong/jobs-contract.ts';
import { REMEDY_WORKFLOW_TYPE } from '../../../services/shennong/remedy-contract.ts';
import type { FailedRollout, StateChange } from '../../../services/shennong/status-contract.ts';
import { withClusterConnection } from '../../connect/cluster.ts';
import { shennongOf } from '../../connect/shennong.ts';
import { withTemporal } from '../../connect/temporal.ts';
import { withoutLogin } from '../../prometheus/notify.ts';
import { say, UsageError } from '../../terminal/action.ts';
import { answer, type VerbOptions } from '../../terminal/answer.ts';
import { renderTable } from '../../terminal/table.ts';
import { formatTime } from '../../terminal/units.ts';
import { verb } from '../shared/verb.ts';
import { acceptedLines, assertAllSent, parseNotify, type SmtpOptions, setNotify, withSmtpOptions } from './notify.ts';
import { listRemedies, type Remedy, remedyTable } from './remedies.ts';

interface EventsOptions extends VerbOptions, SmtpOptions {
  limit: string;
  notify?: string[];
  approve?: string;
}

const REASON_LENGTH_MAX = 100;

/** `feitian events`: lists alerts (`Anomaly`) and failed jobs, approves remedies (automatic responses to alerts), and sets who is notified. */
export function register(program: Command): void {
  const events = verb(
    program,
    'events',
    'list the alerts that fired, what remedies did about them, the changes of state of jobs and tables, and the rollouts and runs that failed, newest first; with --notify, choose who is told of alerts, and send a test message',
    'feitian events --limit 5 --json',
    'feitian events --notify slack:https://hooks.slack.com/services/T0/B0/key https://example.org/hook',
    'feitian events --notify mailto:ops@example.org --smtp smtp://feitian@mail.example.org:587 --smtp-password-file password',
  )
    .option('--limit <n>', `number of entries in each list, up to ${EVENTS_MAX}`, String(EVENTS_DEFAULT))
    .option('--approve <remedy>', 'let a remedy that waits go ahead')
    .option('--notify <address...>', 'tell these, and no others: a webhook, slack:<webhook> or mailto:<address>; "none" for nobody');
  withSmtpOptions(events).action((options: EventsOptions, command: Command) =>
    (options.approve !== undefined ? approve : options.notify ? showNotify : showEvents)(options, command),
  );
}

const showEvents = answer(list, ({ events, remedies, changes, rollouts, jobs }) =>
  [
    events.length > 0 ? alertTable(events) : 'no alert has fired',
    ...(remedies.length > 0 ? [remedyTable(remedies)] : []),
    ...(changes.length > 0 ? [changeTable(changes)] : []),
    ...(rollouts.length > 0 ? [rolloutTable(rollouts)] : []),
    ...(jobs.length > 0 ? [jobTable(jobs)] : []),
  ].join('\n\n'),
);
const approve = answer(
  ({ dir, approve: workflowId }: EventsOptions) =>
    withTemporal(dir, async (client) => {
      const handle = client.workflow.getHandle(workflowId!);
      const found = await handle.describe().catch((error: Error) => {
        if (error.name !== 'WorkflowNotFoundError') throw error;
      });
      // Check the workflow type, because rollouts also accept an `approve` update.
      if (found?.type !== REMEDY_WORKFLOW_TYPE || found.status.name !== 'RUNNING')
        throw new Error(`no remedy ${workflowId} waits; see: feitian events`);
      await handle.executeUpdate('approve');
      return { workflowId };
    }),
  ({ workflowId }) => `${workflowId} goes ahead; see: feitian events`,
);
const showNotify = answer(notify, describeNotify, assertAllSent);

async function list({ dir, limit: wanted, ...mail }: EventsOptions): Promise<{
  events: Anomaly[];
  remedies: Remedy[];
  changes: StateChange[];
  rollouts: FailedRollout[];
  jobs: JobProblem[];
}> {
  if (mail.smtp ?? mail.smtpPasswordFile ?? mail.smtpFrom) throw new UsageError('the options for mail need --notify mailto:…');
  const { data: limit } = eventsLimit.safeParse(wanted);
  if (limit === undefined) throw new UsageError(`--limit must be a whole number from 1 to ${EVENTS_MAX}, not ${wanted}`);
  return await withClusterConnection(dir, async (connection) => {
    const shennong = shennongOf(connection);
    const { jobs } = await shennong.jobTroubles({ sinceMs: 0, limit });
    const { changes, rollouts } = await shennong.stateChanges({ limit });
    const { events } = await shennong.events({ limit });
    const reportUnknown = (error: unknown): Remedy[] => {
      say(`what remedies have done is unknown, because Temporal does not answer: ${messageOf(error)}`);
      return [];
    };
    return {
      events,
      remedies: events.some(remedyTargetOf) ? await listRemedies(dir, limit).catch(reportUnknown) : [],
      changes,
      rollouts,
      jobs,
    };
  });
}

async function notify({ dir, notify: targets = [], ...smtp }: EventsOptions) {
  const wanted = parseNotify(targets, smtp);
  const sent = await setNotify(dir, wanted);
  return { ...wanted, to: wanted.to.map(withoutLogin), sent: sent.map((each) => ({ ...each, to: withoutLogin(each.to) })) };
}

function describeNotify({ to, sent }: Awaited<ReturnType<typeof notify>>): string {
  return [`alerts go to ${to.join(', ') || 'nobody'}`, ...acceptedLines(sent)].join('\n');
}

const oneLine = (text: string): string => text.replaceAll(/\s+/g, ' ');

function alertTable(events: readonly Anomaly[]): string {
  return renderTable(
    ['time', 'alert', 'severity', 'node', 'state', 'summary'],
    events.map(({ startsAtMs, alert, severity, node, state, summary, burstSize }) => [
      formatTime(startsAtMs),
      alert,
      severity,
      node ?? '-',
      state,
      `${oneLine(summary)}${burstSize ? ` (one of ${formatCount(burstSize)}; see: feitian health)` : ''}`,
    ]),
  );
}

const short = (text: string): string => (text.length > REASON_LENGTH_MAX ? `${text.slice(0, REASON_LENGTH_MAX)} …` : text);

function changeTable(changes: readonly StateChange[]): string {
  return renderTable(
    ['time', 'job or table', 'was', 'is', 'cause'],
    changes.map((change) => {
      const { sinceMs, subject, name, from, state, cause, isRemoved } = change;
      const why = cause ? describeCause(cause, subject === 'job' ? change : undefined) : '';
      return [
        formatTime(sinceMs),
        `${subject} ${name}`,
        stateName(from),
        isRemoved ? 'unscheduled' : stateName(state),
        short(oneLine(why)),
      ];
    }),
  );
}

function rolloutTable(rollouts: readonly FailedRollout[]): string {
  return renderTable(
    ['time', 'rollout', 'state', 'reason'],
    rollouts.map(({ endedAtMs, application, version, state, reason }) => [
      formatTime(endedAtMs),
      `${application} ${version}`,
      state === 'rolledBack' ? 'rolled back' : state,
      short(oneLine(reason)),
    ]),
  );
}

function jobTable(jobs: readonly JobProblem[]): string {
  return renderTable(
    ['time', 'job', 'state', 'reason'],
    jobs.map(({ atMs, workflowId, outcome, isMended, reason }) => [
      formatTime(atMs),
      workflowId,
      isMended ? `${outcome}, done since` : outcome,
      short(oneLine(reason)),
    ]),
  );
}
