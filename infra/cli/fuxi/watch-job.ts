import type { WorkflowHandle } from '@temporalio/client';
import { shellWord } from '../../../services/base/shell-words.ts';
import { waitLines } from '../../../services/fuxi/core/job-master/details.ts';
import { plainNotes, splitNote } from '../../../services/fuxi/core/job-master/warnings.ts';
import type { JobProgress, TaskProgress } from '../../../services/fuxi/progress-contract.ts';
import { followProgress, followWorkflow, queryProgress } from '../../temporal/follow-workflow.ts';
import { finalProgress } from '../../temporal/stored-overview.ts';
import { type Bar, createDisplay, type ProgressDisplay } from '../../terminal/progress-display.ts';
import { sanitizeText } from '../../terminal/sanitize.ts';
import { formatBytes, formatMs, quantity } from '../../terminal/units.ts';
import { doneOf, progressLine, warningLine, withWarnings } from './job-view.ts';
import { type OutputSource, watchOutput } from './watch-output.ts';

export type JobDisplay = ProgressDisplay<JobProgress>;

export interface WatchOptions {
  /** Time between two queries. @default 300 */
  intervalMs?: number;
  /** Whether the final progress is shown too. @default true */
  pollsAtEnd?: boolean;
  /** Where to draw the progress. @default standard error */
  display?: JobDisplay;
  /** Called with the result of every progress query. */
  onProgress?: (progress: JobProgress) => void;
  /** If set, what the programs print is shown too. */
  output?: OutputSource | undefined;
  signal?: AbortSignal;
}

/** Shows the progress of a job until it has ended. Its warnings and notes belong in the caller's report, where the warnings can come first. */
export async function watchJob(handle: WorkflowHandle, options: WatchOptions = {}): Promise<void> {
  const { display = createJobDisplay(process.stderr), onProgress, output, ...followOptions } = options;
  const showRest = output && watchOutput(handle, output, (text) => display.say(text), options.signal);
  const printed = new Set<string>();
  const sayOnce = (line: string, key = line): void => {
    if (!printed.has(key)) display.say(line);
    printed.add(key);
  };
  const handleProgress = (progress: JobProgress): undefined => {
    display.show(progress);
    // Somebody at a terminal can still cancel the job. A warning is not repeated when it spreads to more tasks.
    if (process.stderr.isTTY && progress.finishedAtMs === undefined)
      for (const warning of progress.warnings ?? []) sayOnce(warningLine(warning), splitNote(warning).text);
    // A pipeline has no tasks, and its notes tell its progress.
    if (progress.waitsFor || Object.keys(progress.tasks).length === 0) for (const note of notesOf(progress)) sayOnce(note);
    for (const line of waitLines(progress.tasks)) sayOnce(line);
    onProgress?.(progress);
  };
  const poll = async (isOver: boolean): Promise<undefined> => {
    const progress = await (isOver ? finalProgress(handle) : queryProgress<JobProgress>(handle));
    return progress && handleProgress(progress);
  };
  await followWorkflow(handle, poll, followOptions)
    .finally(showRest)
    .finally(() => display.stop());
}

const notesOf = ({ waitsFor, ...notes }: JobProgress): string[] =>
  waitsFor ? [`it starts after ${waitsFor.join(', ')}`] : plainNotes(notes);

/** How long to wait for the planning notes of a job that was submitted without `--wait`. */
const PLANNING_MS_MAX = 10_000;

/** Prints the warnings and notes of a job as soon as it is planned. With `json`, it prints only the warnings, and returns them too. */
export async function reportPlan(handle: WorkflowHandle, { json }: { json?: boolean }): Promise<Pick<JobProgress, 'warnings'>> {
  let planned: JobProgress | undefined;
  const handleProgress = (progress: JobProgress): boolean => {
    if (progress.phase !== 'planning') planned = progress;
    return planned !== undefined;
  };
  await followProgress(handle, handleProgress, { signal: AbortSignal.timeout(PLANNING_MS_MAX) });
  const { warnings = [] } = planned ?? {};
  const notes = planned
    ? notesOf(planned)
    : [`the job is not planned yet; for its warnings, see: feitian job status ${shellWord(handle.workflowId)}`];
  const text = withWarnings(json ? '' : sanitizeText(notes.join('\n')), warnings).trimEnd();
  if (text) QUIET_DISPLAY.say(text);
  return warnings.length > 0 ? { warnings } : {};
}

/** A display that prints messages, such as what keeps the job waiting, but no progress. */
export const QUIET_DISPLAY: JobDisplay = { show: () => {}, say: (text) => void process.stderr.write(`${text}\n`), stop: () => {} };

/** For a job that is awaited without a progress display. The poll only reports what keeps the job waiting. */
export const QUIET_WAIT: WatchOptions = { intervalMs: 3_000, pollsAtEnd: false, display: QUIET_DISPLAY };

/** Draws a bar for each task on a terminal. Elsewhere prints one line per change. */
export const createJobDisplay = (stream: NodeJS.WriteStream): JobDisplay => createDisplay(stream, progressLine, taskBars);

function taskBars(progress: JobProgress): Record<string, Bar> {
  const { tasks } = progress;
  const width = Math.max(...Object.keys(tasks).map((name) => name.length));
  const bars = Object.entries(tasks).map(([name, task]): [string, Bar] => {
    const share = task.instances === 0 ? 0 : task.done / task.instances;
    return [name, { label: name.padEnd(width), share, figures: [doneOf(progress, name), ...taskFigures(task)].join(', ') }];
  });
  return Object.fromEntries(bars);
}

/** `backups` counts speculative second attempts of slow instances, and `rerun` the instances whose output was lost. */
function taskFigures(task: TaskProgress): string[] {
  const parts: string[] = [];
  if (task.running > 0) parts.push(`${task.running} running`);
  if (task.bytesIn > 0) parts.push(formatBytes(task.bytesIn));
  if (task.failedAttempts > 0) parts.push(`${task.failedAttempts} failed`);
  if (task.backups > 0) parts.push(quantity(task.backups, 'backup'));
  if (task.rerun > 0) parts.push(`${task.rerun} made again`);
  if (task.startedAtMs !== undefined) parts.push(formatMs((task.finishedAtMs ?? Date.now()) - task.startedAtMs));
  return parts;
}
