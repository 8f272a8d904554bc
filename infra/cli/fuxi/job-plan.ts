import type { Command } from 'commander';
import { describePipes, describeProgram, type PipeDescription } from '../../../services/fuxi/core/describe-job.ts';
import { countOf } from '../../../services/fuxi/core/for-each.ts';
import type { Job, Task } from '../../../services/fuxi/core/job.ts';
import { withDate } from '../../../services/fuxi/core/job-dates.ts';
import { predecessorsOf } from '../../../services/fuxi/core/task-graph.ts';
import { sanitizeText } from '../../terminal/sanitize.ts';
import { renderTable } from '../../terminal/table.ts';
import { verb } from '../shared/verb.ts';
import { readJobDocument } from './job-document.ts';
import { type JsonObject, type ValueOptions, withParametersAndDate, withSetOption } from './job-values.ts';

interface Expansion {
  tasks: { name: string; program: string; instances: number | string; after: string[]; when?: string }[];
  pipes: PipeDescription[];
}

/** `feitian job plan` needs no cluster, so it knows neither the files of the input nor the columns of SQL tables. */
export function registerPlan(job: Command): void {
  const plan = verb(
    job,
    'plan <file>',
    'check a document, and show the tasks and pipes that it expands to; nothing runs',
    'feitian job plan sales.yaml',
  );
  withSetOption(plan.option('--date <date>', 'as with submit')).answer(async (file: string, options: ValueOptions) => {
    const { job } = await readJobDocument(
      file,
      'local',
      (document) => withDate(withParametersAndDate(document, options), Date.now()) as JsonObject,
    );
    return expansionOf(job);
  }, describeExpansion);
}

function expansionOf(job: Job): Expansion {
  const tasks = job.order.map((name) => {
    const task = job.tasks[name]!;
    return {
      name,
      program: describeProgram(task),
      instances: instancesOf(task),
      after: predecessorsOf(task),
      ...(task.when ? { when: task.when } : {}),
    };
  });
  return { tasks, pipes: describePipes(job) };
}

const instancesOf = ({ forEach, instances }: Task): number | string =>
  !forEach ? instances : 'task' in forEach ? `one for each row of ${forEach.task}` : countOf(forEach);

function describeExpansion({ tasks, pipes }: Expansion): string {
  const taskRows = tasks.map(({ name, program, instances, after, when }) => [
    name,
    String(instances),
    [...(when ? [`the job has ${when}`] : []), ...after].join(', '),
    program,
  ]);
  const pipeRows = pipes.map(({ from, to, carries }) => [from, to, carries]);
  const tables = [
    renderTable(['task', 'instances', 'after', 'program'], taskRows),
    ...(pipes.length > 0 ? [renderTable(['from', 'to', 'carries'], pipeRows)] : []),
  ];
  return sanitizeText(tables.join('\n\n'));
}
