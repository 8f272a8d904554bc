import { codeBlock, codeSpan, fencedLines } from '../../../base/code-block.ts';
import { alignColumns } from '../../../base/columns.ts';
import { encodeForLink } from '../../../base/page-links.ts';
import { formatBytes } from '../../../base/units.ts';
import { DETAILS_WIDTH } from '../../../base/wrap.ts';
import type { BuiltTable, EarlierRun, JobPlan, JobProgress, TaskProgress, WaitKind } from '../../progress-contract.ts';
import { describeBuilt, describeState, describeTests, shownTables } from './built-tables.ts';
import { describeMirror } from './mirror-tables.ts';
import { plainNotes } from './warnings.ts';

const AWAITED: Record<WaitKind, string> = {
  job: 'an earlier job',
  files: 'files',
  containers: 'containers',
  node: 'a node that it fits on',
  slot: 'a slot',
  lock: 'a lock',
  libraries: 'libraries',
  image: 'an image',
};

/** The workflow's details in Temporal's Web UI: the DAG and a table of tasks, as a code block, since the UI renders no diagrams or tables. */
export function jobDetails(progress: JobProgress, plan: JobPlan | undefined, namespace: string, page: string | undefined): string {
  const { name, date, waitsFor, waitKind, after, warnings = [] } = progress;
  const state = progress.paused ? 'paused' : waitKind ? `waiting for ${AWAITED[waitKind]}` : progress.phase;
  const lines = [`**${name}**${date === undefined ? '' : ` of ${date}`}: ${state}`, ''];
  if (warnings.length > 0) lines.push('**Warnings**', ...codeBlock(warnings.join('\n\n')), '');
  if (page) lines.push(`[Graph, attempts and logs](${page})`, '');
  if (waitsFor) lines.push('It starts after:', ...codeBlock(waitsFor.join('\n')), '');
  if (after) lines.push(`After ${after.map((run) => linkTo(run, namespace)).join(', ')}`, '');
  // In a code block, because the output of a failed program may contain any Markdown.
  if (progress.failure) lines.push(...codeBlock(progress.failure), '');
  const tasks = Object.entries(progress.tasks);
  const notes = plainNotes(progress);
  const urgent = tasks.length > TASKS_ON_A_SCREEN ? urgentTasks(progress) : [];
  if (urgent.length > 0) lines.push(`Failed or running, of ${tasks.length} tasks:`, ...fencedLines(taskTable(urgent)), '');
  if (plan?.order.length)
    lines.push(
      ...fencedLines([...dagLines(plan), '', ...taskTable(tasks), ...withBlankLines(waitLines(progress.tasks)), ...withBlankLines(notes)]),
    );
  else if (notes.length > 0) lines.push(...codeBlock(notes.join('\n')));
  const ended = progress.trial || ((progress.phase === 'failed' || progress.phase === 'cancelled') && !progress.isPublished);
  if (progress.outputs.length > 0 && !ended) lines.push('', `Output: ${progress.outputs.map(codeSpan).join(', ')}`);
  if (progress.tables && !ended) lines.push('', 'Tables:', ...codeBlock(progress.tables.join('\n')));
  for (const [task, tables] of Object.entries(ended ? {} : (progress.mirrors ?? {})))
    lines.push('', `Mirror ${codeSpan(task)}: ${describeMirror(tables)}`);
  for (const [task, tables] of Object.entries(progress.built ?? {}))
    lines.push('', `${codeSpan(task)}: ${describeBuilt(tables)}`, ...fencedLines(builtLines(tables)));
  return lines.join('\n');
}

const BUILT_SHOWN_MAX = 50;

/** The panel is too narrow for the kinds and the rows. */
function builtLines(tables: readonly BuiltTable[]): string[] {
  const { shown, more } = shownTables(tables, BUILT_SHOWN_MAX);
  const rows = shown.map((built) => [built.table, describeState(built), describeTests(built.tests)]);
  return [...alignColumns([['name', 'state', 'tests'], ...rows], { left: 3 }), ...(more ? [more] : [])];
}

const TASKS_ON_A_SCREEN = 10;

function urgentTasks({ tasks, failedTask }: JobProgress): [string, TaskProgress][] {
  const rankOf = ([name, { failedAttempts, running, done, instances }]: [string, TaskProgress]): number =>
    name === failedTask ? 3 : failedAttempts > 0 && done < instances ? 2 : running > 0 ? 1 : 0;
  return Object.entries(tasks)
    .filter(rankOf)
    .sort((a, b) => rankOf(b) - rankOf(a));
}

function linkTo({ workflowId, runId }: EarlierRun, namespace: string): string {
  return `[${workflowId.replace(/[^\w.:-]/g, '-')}](/namespaces/${encodeForLink(namespace)}/workflows/${encodeForLink(workflowId)}/${encodeForLink(runId)}/history)`;
}

export function taskDetails(task: string, progress: TaskProgress): string {
  return fencedLines([...taskTable([[task, progress]]), ...withBlankLines(waitLines({ [task]: progress }))]).join('\n');
}

/** One line for each task that waits, and for each that installs libraries. */
export function waitLines(tasks: JobProgress['tasks']): string[] {
  return Object.entries(tasks).flatMap(([name, { waits, installing, running }]) => [
    ...(waits === undefined ? [] : [`${name} waits: ${waits}`]),
    ...(installing && running > 0
      ? [`${name} installs its libraries or its image, which can take minutes; the job's logs show how it goes`]
      : []),
  ]);
}

const withBlankLines = (lines: string[]): string[] => lines.flatMap((line) => ['', line]);

function dagLines(plan: JobPlan): string[] {
  return plan.order.map((name) => {
    const task = plan.tasks[name]!;
    const from =
      task.after.length > 0
        ? task.after.join(' + ')
        : task.inputFiles > 0
          ? `${task.inputFiles} ${task.inputFiles === 1 ? 'file' : 'files'}, ${formatBytes(task.inputBytes)}`
          : undefined;
    const output = plan.outputs.find((each) => each.task === name)?.directory ?? plan.tables?.find((each) => each.task === name)?.table;
    return [from, name, output].filter(Boolean).join(' ──▶ ');
  });
}

const COLUMNS_MIN = 4;

/** `backups` are speculative attempts. `rerun` counts the instances that ran again because their output was lost. */
export function taskTable(tasks: [string, TaskProgress][]): string[] {
  const rows = [['task', 'done', 'running', 'failed', 'backups', 'rerun', 'out', 'in']];
  for (const [name, task] of tasks) {
    rows.push([
      name,
      `${task.done}/${task.instances}`,
      String(task.running),
      String(task.failedAttempts),
      String(task.backups),
      String(task.rerun),
      formatBytes(task.bytesOut),
      formatBytes(task.bytesIn),
    ]);
  }
  // To fit the panel, the table leaves out columns of zeros, and then its last ones.
  const columns = [...rows[0]!.keys()].filter((i) => i < COLUMNS_MIN || rows.slice(1).some((row) => !/^0( B)?$/.test(row[i]!)));
  for (; ; columns.pop()) {
    const lines = alignColumns(
      rows.map((row) => columns.map((i) => row[i]!)),
      { left: 1 },
    );
    if (lines[0]!.length <= DETAILS_WIDTH || columns.length === COLUMNS_MIN) return lines;
  }
}
