/** Formats a job's status and progress for `feitian job status` and `watch`. "Backups" are speculative second attempts of slow instances. */

import { shellWord } from '../../../services/base/shell-words.ts';
import { describeValues } from '../../../services/fuxi/core/document/for-each.ts';
import { ownerOf } from '../../../services/fuxi/core/document/job.ts';
import { builtCells, describeBuilt, shownTables } from '../../../services/fuxi/core/job-master/built-tables.ts';
import { waitLines } from '../../../services/fuxi/core/job-master/details.ts';
import { describeMirror, mirrorCells } from '../../../services/fuxi/core/job-master/mirror-tables.ts';
import { plainNotes } from '../../../services/fuxi/core/job-master/warnings.ts';
import type { BuiltTable, JobProgress, JobResult } from '../../../services/fuxi/progress-contract.ts';
import type { Revision } from '../../../services/fuxi/repository-contract.ts';
import { describeRevision } from '../../../services/fuxi/repository-contract.ts';
import { hasFailedChecks } from '../../operations/failed-checks.ts';
import type { ListedJob } from '../../operations/job-list.ts';
import { timeOfTask } from '../../operations/task-time.ts';
import { describeFailure, type JobFailure } from '../../temporal/failure.ts';
import { hasEnded } from '../../temporal/running-workflows.ts';
import { sanitizeLine, sanitizeText } from '../../terminal/sanitize.ts';
import { renderTable, right } from '../../terminal/table.ts';
import { formatBytes, formatCount, formatMs, formatTime, quantity } from '../../terminal/units.ts';

export interface JobStatus {
  id: string;
  runId: string;
  /** Status in Temporal: RUNNING, COMPLETED, FAILED, CANCELED, TERMINATED, TIMED_OUT. */
  status: string;
  startedAtMs: number;
  closedAtMs?: number;
  ui?: string;
  /** Address of the job's page. */
  page?: string;
  /** Set if `feitian apply` has made its schedule. */
  repository?: Revision | undefined;
  /** Absent when no worker answers. */
  progress?: JobProgress;
  failure?: JobFailure;
  /** The rows of the tasks with `result`, and the instances that failed as `mayFail` allows. Only of a job that has succeeded. */
  values?: JobResult['values'];
  failed?: JobResult['failed'];
}

/** Phases for workflows that were terminated or timed out. They cannot report their end, so their last progress still says that they run. */
const ENDED_FROM_OUTSIDE: Readonly<Record<string, string>> = { TERMINATED: 'terminated', TIMED_OUT: 'timed out' };

/** The height of a small terminal. */
const SCREEN_LINES = 24;

export const warningLine = (warning: string): string => sanitizeText(`warning: ${warning}`);

/** Puts the warnings above a report. If they may scroll out of sight, its last line points to them. */
export function withWarnings(report: string, warnings: readonly string[] = []): string {
  if (warnings.length === 0) return report;
  const lines = [...warnings.map(warningLine), '', ...report.split('\n')];
  if (lines.length >= SCREEN_LINES) lines.push('', `the result may be wrong: see ${quantity(warnings.length, 'warning')} at the top`);
  return lines.join('\n');
}

/** @param withFailure false if the caller prints the failure itself */
export function describeStatus(job: JobStatus, nowMs: number, { withFailure = true } = {}): string {
  const { progress } = job;
  const tookMs = (job.closedAtMs ?? nowMs) - job.startedAtMs;
  const ended = ENDED_FROM_OUTSIDE[job.status];
  const phase = ended ?? (progress ? `${progress.phase}${progress.paused ? ', paused' : ''}` : job.status.toLowerCase());
  const lines = [`job      ${job.id}`, `run      ${job.runId}`, `phase    ${phase}, ${formatMs(tookMs)}${timeOfPhases(progress)}`];
  if (progress?.date) lines.push(`date     ${progress.date.replace('T', ' ')}`);
  if (progress?.waitsFor && !ended) lines.push(`after    ${progress.waitsFor.join(', ')}`);
  const paused = Object.entries(progress?.tasks ?? {}).flatMap(([name, task]) => (task.paused ? [name] : []));
  if (paused.length > 0 && !hasEnded(job.status)) lines.push(`paused   ${paused.join(', ')}`);
  const published = progress?.isPublished || (!ended && progress?.phase !== 'failed' && progress?.phase !== 'cancelled');
  const state = progress?.trial ? ' (trial: not published)' : '';
  for (const directory of (published && progress?.outputs) || []) lines.push(`output   ${directory}${state}`);
  for (const table of (published && progress?.tables) || []) lines.push(`table    ${table}${state}`);
  const mirrors = Object.entries((published && progress?.mirrors) || {});
  for (const [task, tables] of mirrors) lines.push(`mirror   ${task}: ${describeMirror(tables)}${state}`);
  const built = Object.entries(progress?.built ?? {});
  for (const [task, tables] of built) lines.push(`tables   ${task}: ${describeBuilt(tables)}${published ? state : ' (not published)'}`);
  for (const { to, isDone } of progress?.exports ?? []) lines.push(`export   ${to}${isDone ? '' : `: ${whyNotExported(job)}`}`);
  for (const [task, rows] of Object.entries(job.values ?? {}))
    for (const row of rows) lines.push(`result   ${task}: ${describeValues(row)}`);
  if (job.ui) lines.push(`web      ${job.ui}`);
  if (job.repository) lines.push(`from     ${sanitizeLine(describeRevision(job.repository))}`);
  if (job.page) lines.push(`page     ${job.page}`);
  for (const note of plainNotes(progress)) lines.push(`note     ${note}`);
  if (progress && Object.keys(progress.tasks).length > 0) lines.push('', taskTable(progress, nowMs));
  for (const [, tables] of mirrors) lines.push('', renderTable(MIRROR_COLUMNS, tables.map(mirrorCells)));
  for (const [, tables] of built) lines.push('', builtTable(tables));
  if (progress && !ended) for (const line of waitLines(progress.tasks)) lines.push('', line);
  if (job.status === 'PAUSED') lines.push('', 'the workflow is paused in Temporal. After a restore, see: feitian restored');
  else if (!progress && !hasEnded(job.status))
    lines.push(
      '',
      'the workflow does not answer, so the state of its tasks is unknown: no worker is running, or the workflow is stuck (see the Web UI)',
    );
  // A job with an invalid document ends before it has any progress.
  if (!progress && hasEnded(job.status) && job.failure?.type !== 'InvalidJob')
    lines.push('', 'no worker answered in time, so the outputs and the state of the tasks are missing here; ask again');
  const failure = withFailure ? job.failure : undefined;
  if (failure) lines.push('', describeFailure(failure));
  const late = failure?.type === 'TimedOut' && progress?.failedTask;
  if (late) lines.push('', `to go on with more time: feitian job retry ${shellWord(job.id)} --with ${ownerOf(late)}.timeout=TIME`);
  if (failure?.call)
    lines.push('', `to repeat the call on this computer: feitian job debug ${shellWord(job.id)} ${shellWord(failure.call.task)}`);
  return withWarnings(sanitizeText(lines.join('\n')), progress?.warnings);
}

function whyNotExported({ id, status, progress }: JobStatus): string {
  if (progress!.trial) return 'only after a promotion';
  if (!hasEnded(status)) return 'not yet';
  if (!progress!.isPublished) return 'not done';
  return status === 'FAILED'
    ? `FAILED, although the job is published; unless the error advises otherwise, repeat only the export: feitian job retry ${shellWord(id)}`
    : 'not confirmed, although the job is published';
}

function timeOfPhases(progress: JobProgress | undefined): string {
  const parts: string[] = [];
  if (progress?.planMs !== undefined) parts.push(`plan ${formatMs(progress.planMs)}`);
  if (progress?.publishMs !== undefined) parts.push(`publish ${formatMs(progress.publishMs)}`);
  return parts.length > 0 ? ` (${parts.join(', ')})` : '';
}

const MIRROR_COLUMNS = ['copy', right('rows'), right('added'), right('removed'), 'read'];

const BUILT_COLUMNS = ['name', 'kind', 'state', right('rows'), 'tests'];
/** `--json` and the job's page have all. */
const BUILT_SHOWN_MAX = 30;

function builtTable(tables: readonly BuiltTable[]): string {
  const { shown, more } = shownTables(tables, BUILT_SHOWN_MAX);
  return renderTable(BUILT_COLUMNS, shown.map(builtCells)) + (more ? `\n${more}; see --json, or the job's page` : '');
}

const COLUMNS = [
  'task',
  right('done'),
  right('running'),
  right('failed attempts'),
  right('backups'),
  right('bytes in'),
  right('bytes out'),
  right('records in'),
  right('records out'),
  right('time'),
] as const;

/** How many of a task's instances are done. */
export function doneOf(progress: JobProgress, name: string): string {
  const { done, instances } = progress.tasks[name]!;
  return hasFailedChecks(progress, name) ? 'failed' : `${done}/${instances}`;
}

export function taskTable(progress: JobProgress, nowMs: number): string {
  const rows = Object.entries(progress.tasks).map(([name, task]) => [
    name,
    doneOf(progress, name),
    String(task.running),
    String(task.failedAttempts),
    String(task.backups),
    formatBytes(task.bytesIn),
    formatBytes(task.bytesOut),
    // A query does not count the rows of all formats.
    task.recordsIn === 0 && task.bytesIn > 0 ? '-' : formatCount(task.recordsIn),
    formatCount(task.recordsOut),
    timeOfTask(task, progress, nowMs),
  ]);
  return renderTable(COLUMNS, rows);
}

/** One line for output without a terminal: `map 12/40 (3 running)  reduce 0/8`. */
export function progressLine(progress: JobProgress): string {
  const tasks = Object.entries(progress.tasks).map(([name, task]) => {
    const notes = [
      ...(task.paused ? ['paused'] : []),
      ...(task.running > 0 && progress.built?.[name] ? [describeBuilt(progress.built[name])] : []),
      ...(task.skipped ? [`${task.skipped} skipped`] : []),
      ...(task.running > 0 ? [`${task.running} running`] : []),
      ...(task.failedAttempts > 0 ? [`${task.failedAttempts} failed`] : []),
      ...(task.backups > 0 ? [quantity(task.backups, 'backup')] : []),
    ];
    return `${name} ${doneOf(progress, name)}${notes.length > 0 ? ` (${notes.join(', ')})` : ''}`;
  });
  return [`${progress.phase}${progress.paused ? ', paused' : ''}:`, ...tasks].join('  ');
}

export const jobTable = (jobs: readonly ListedJob[]): string =>
  renderTable(
    ['job', 'status', 'started', right('time'), 'user', 'group'],
    jobs.map(({ id, status, isTrial, waitsFor, startedAtMs, tookMs, user = '', group = '' }) => [
      id,
      `${status}${isTrial ? ' (trial)' : ''}${waitsFor ? ` (waits for ${waitsFor})` : ''}`,
      formatTime(startedAtMs),
      formatMs(tookMs),
      user,
      group,
    ]),
  );
