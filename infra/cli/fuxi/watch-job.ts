import type { WorkflowHandle } from '@temporalio/client';
import type { JobProgress, TaskProgress } from '../../../services/fuxi/contract.ts';
import { waitLines } from '../../../services/fuxi/core/job-master/details.ts';
import { followProgress } from '../../temporal/follow-workflow.ts';
import { type Bar, createDisplay, type ProgressDisplay } from '../../terminal/progress-display.ts';
import { formatBytes, formatMs, quantity } from '../../terminal/units.ts';
import { progressLine } from './job-view.ts';
import { type OutputSource, watchOutput } from './watch-output.ts';

export type JobDisplay = ProgressDisplay<JobProgress>;

export interface WatchOptions {
  /** Time between two queries. @default 300 */
  intervalMs?: number;
  /** Where to draw the progress. @default standard error */
  display?: JobDisplay;
  /** Called with the result of every progress query. */
  onProgress?: (progress: JobProgress) => void;
  /** If set, what the programs print is shown too. */
  output?: OutputSource | undefined;
  signal?: AbortSignal;
}

/** Shows the progress of a job until it has ended. Get its result from `handle.result()`. */
export async function watchJob(handle: WorkflowHandle, options: WatchOptions = {}): Promise<void> {
  const { display = createJobDisplay(process.stderr), onProgress, output, ...followOptions } = options;
  const showRest = output && watchOutput(handle, output, (text) => display.say(text), options.signal);
  const printed = new Set<string>();
  const handleProgress = (progress: JobProgress): undefined => {
    display.show(progress);
    for (const line of [...notesOf(progress), ...waitLines(progress.tasks)].filter((each) => !printed.has(each))) {
      printed.add(line);
      display.say(line);
    }
    onProgress?.(progress);
  };
  await followProgress(handle, handleProgress, followOptions)
    .finally(showRest)
    .finally(() => display.stop());
}

const notesOf = ({ waitsFor, notes = [] }: JobProgress): string[] => (waitsFor ? [`it starts after ${waitsFor.join(', ')}`] : notes);

/** How long to wait for the planning notes of a job that was submitted without `--wait`. */
const PLANNING_MS_MAX = 10_000;

/** Prints the notes from a job's planning phase as soon as that phase ends. */
export async function printPlanNotes(handle: WorkflowHandle, display: JobDisplay = QUIET_DISPLAY): Promise<void> {
  const handleProgress = (progress: JobProgress): boolean => {
    if (progress.phase === 'planning') return false;
    for (const note of notesOf(progress)) display.say(note);
    return true;
  };
  await followProgress(handle, handleProgress, { signal: AbortSignal.timeout(PLANNING_MS_MAX) });
}

/** A display that prints messages, such as what keeps the job waiting, but no progress. */
export const QUIET_DISPLAY: JobDisplay = { show: () => {}, say: (text) => void process.stderr.write(`${text}\n`), stop: () => {} };

/** Draws a bar for each task on a terminal. Elsewhere prints one line per change. */
export const createJobDisplay = (stream: NodeJS.WriteStream): JobDisplay => createDisplay(stream, progressLine, taskBars);

function taskBars({ tasks }: JobProgress): Record<string, Bar> {
  const width = Math.max(...Object.keys(tasks).map((name) => name.length));
  const bars = Object.entries(tasks).map(([name, task]): [string, Bar] => {
    const share = task.instances === 0 ? 0 : task.done / task.instances;
    return [name, { label: name.padEnd(width), share, figures: taskFigures(task) }];
  });
  return Object.fromEntries(bars);
}

/** `backups` counts speculative second attempts of slow instances, and `rerun` the instances whose output was lost. */
function taskFigures(task: TaskProgress): string {
  const parts = [`${task.done}/${task.instances}`];
  if (task.running > 0) parts.push(`${task.running} running`);
  if (task.bytesIn > 0) parts.push(formatBytes(task.bytesIn));
  if (task.failedAttempts > 0) parts.push(`${task.failedAttempts} failed`);
  if (task.backups > 0) parts.push(quantity(task.backups, 'backup'));
  if (task.rerun > 0) parts.push(`${task.rerun} made again`);
  if (task.startedAtMs !== undefined) parts.push(formatMs((task.finishedAtMs ?? Date.now()) - task.startedAtMs));
  return parts.join(', ');
}
