/** The notification about a failed or late job, for its team: the recipients that are configured for the job's quota group. */

import { pageUrl } from '../../base/page-links.ts';
import { shellWord } from '../../base/shell-words.ts';
import type { JobRecord, Team } from '../jobs-contract.ts';
import type { FailedRollout, StateChange } from '../status-contract.ts';
import { type EventsMessage, OPEN_LINEAGE_PREFIX } from './open-lineage.ts';

type MessageRun = Pick<JobRecord, 'workflowId' | 'runId' | 'name' | 'date' | 'user' | 'quotaGroup' | 'outcome' | 'reason'>;

/** A webhook gets the whole object as JSON. */
export interface JobMessage {
  subject: string;
  text: string;
  /** The run that has failed or is late, or the first of them. */
  job?: MessageRun & { link?: string; page?: string };
  jobs?: NonNullable<JobMessage['job']>[];
  changes?: StateChange[];
  warnings?: Pick<JobRecord, 'name' | 'quotaGroup' | 'workflowId' | 'runId'> & { texts: string[] };
  rollout?: FailedRollout;
}

export type Message = JobMessage | EventsMessage;

export const historyUrl = ({ workflowId, runId }: Pick<JobRecord, 'workflowId' | 'runId'>, { workflowsUrl }: Team): string | undefined =>
  workflowsUrl && `${workflowsUrl}/${encodeURIComponent(workflowId)}/${runId}/history`;

export function jobOfMessage(run: MessageRun, team: Team): NonNullable<JobMessage['job']> {
  const { workflowId, runId, name, date, user, quotaGroup, outcome, reason } = run;
  const link = historyUrl(run, team);
  const page = team.pagesUrl && pageUrl('job', { id: workflowId, run: runId }, team.pagesUrl);
  return { workflowId, runId, name, date, user, quotaGroup, outcome, reason, ...(link ? { link } : {}), ...(page ? { page } : {}) };
}

export function jobMessage(record: JobRecord, team: Team): JobMessage {
  const { workflowId, name, date, user, quotaGroup, outcome, reason, atMs } = record;
  const job = jobOfMessage(record, team);
  const { link, page } = job;
  const isLate = outcome === 'late';
  const lines = [
    isLate ? `It was due at ${new Date(atMs).toISOString()}, and has not ended.` : reason,
    '',
    `job    ${workflowId}`,
    `user   ${user}`,
    `group  ${quotaGroup}`,
    ...Object.entries(record.parameters).map(([name, value]) => `with   ${name}=${value}`),
    `logs   feitian job logs ${shellWord(workflowId)}`,
    ...(page ? [`page   ${page}`] : []),
    ...(link ? [`web    ${link}`] : []),
  ];
  return {
    subject: `Feitian: the job ${name} of ${date.replace('T', ' ')} ${isLate ? 'is late' : 'has failed'}`,
    text: lines.join('\n'),
    job,
  };
}

export const testMessage = (group: string): JobMessage => ({
  subject: 'Feitian: a test message',
  text: `You are told here of jobs of the quota group ${group} that fail, are late or are paused, and of rollouts that fail.`,
});

/** Formats a message for Slack. The text goes into a code block, so that a program's output can neither mention people nor make links. */
export function slackText({ subject, text, job }: JobMessage): string {
  const plain = (words: string): string =>
    words.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;').replaceAll('`', "'");
  return [
    plain(subject),
    `\`\`\`${plain(text)}\`\`\``,
    ...(job?.page ? [`<${job.page}|Tasks and logs>`] : []),
    ...(job?.link ? [`<${job.link}|Open in the Web UI>`] : []),
  ].join('\n');
}

/** Whether the target is a webhook address itself, and not a reference to one in the secret store. */
export const isPlainWebhook = (target: string): boolean => !target.startsWith('mailto:') && !parseStoredTarget(target);

/** The reference to a webhook address. */
export const storedTarget = (name: string, target: string): string => `secret:${name}:${redactedTarget(target)}`;

export function parseStoredTarget(target: string): { name: string; redacted: string } | undefined {
  const [, name, redacted] = /^secret:([^:]+):(.*)$/s.exec(target) ?? [];
  return name && redacted ? { name, redacted } : undefined;
}

export const webAddressOf = (target: string): string => target.replace(/^(slack|openlineage):/, '');

export const isOpenLineage = (target: string): boolean => redactedTarget(target).startsWith(OPEN_LINEAGE_PREFIX);

/** Redacts a target for display: the credentials and the path of a webhook URL are secret. */
export function redactedTarget(target: string): string {
  if (target.startsWith('mailto:')) return target;
  const stored = parseStoredTarget(target);
  if (stored) return stored.redacted;
  const address = webAddressOf(target);
  const prefix = target.slice(0, target.length - address.length);
  return `${prefix}${URL.canParse(address) ? `${new URL(address).origin}/` : ''}…`;
}

/** The quota groups whose team may be notified of a job: the job's own group, that group's ancestors, then `default`. */
export function groupsAbove(group: string): string[] {
  const parts = group.split('/');
  return [...parts.map((_, i) => parts.slice(0, parts.length - i).join('/')), 'default'];
}
