/**
 * A random graph of daily jobs, and a model that computes its outputs from nothing. Every table is one number: the sum of the task's sources, times its
 * factor, modulo a small prime, so that a changed input often gives the same output. A negative number makes a task fail.
 */
import type { Random } from '../../services/base/random.ts';

type Source = { kind: 'daily' | 'shared' } | { kind: 'task'; task: ModelTask } | { kind: 'job'; job: ModelJob };

export interface ModelTask {
  name: string;
  sources: Source[];
  factor: number;
  /** A script has one source, and always sees the parameter. */
  language: 'sql' | 'sql with the parameter' | 'script';
}

export interface ModelJob {
  name: string;
  parameter: number;
  /** Each task reads the one before it, and the last one is published. */
  tasks: ModelTask[];
  output: 'directory' | 'table';
}

const MODULUS = 7;

export class JobGraphModel {
  readonly jobs: ModelJob[] = [];
  /** By path. */
  readonly files = new Map<string, { value: number; writes: number }>();

  /** Each job depends on the first one, directly or not. */
  constructor(prefix: string, jobCount: number, random: Random) {
    const pick = <T>(all: readonly T[]): T => all[random.int(all.length)]!;
    while (this.jobs.length < jobCount) {
      const tasks: ModelTask[] = [];
      const earlierJob = (): Source => (this.jobs.length > 0 ? { kind: 'job', job: pick(this.jobs) } : { kind: 'daily' });
      tasks.push({ name: 't0', sources: [{ kind: 'daily' }, earlierJob()], factor: 1 + random.int(6), language: 'sql' });
      for (let left = 1 + random.int(2); left > 0; left--) {
        const language = pick(['sql', 'sql with the parameter', 'script'] as const);
        const sources: Source[] = [{ kind: 'task', task: tasks.at(-1)! }];
        if (language !== 'script') sources.push(pick<Source>([{ kind: 'shared' }, { kind: 'task', task: tasks[0]! }, earlierJob()]));
        tasks.push({ name: `t${tasks.length}`, sources, factor: 1 + random.int(6), language });
      }
      this.jobs.push({ name: `${prefix}_${this.jobs.length}`, parameter: 0, tasks, output: pick(['directory', 'table'] as const) });
    }
  }

  outputOf = (job: ModelJob, day: string): number => this.#valueOf(job, job.tasks.at(-1)!, day);

  /** All that a task depends on. It must not run again while this stays the same. */
  workOf(job: ModelJob, task: ModelTask, day: string): string {
    return JSON.stringify([task.factor, addendOf(job, task), task.sources.map((source) => this.#read(job, source, day))]);
  }

  #valueOf(job: ModelJob, task: ModelTask, day: string): number {
    const sum = task.sources.flatMap((source) => this.#read(job, source, day)).reduce((sum, { value }) => sum + value, 0);
    return (sum * task.factor + addendOf(job, task)) % MODULUS;
  }

  #read(job: ModelJob, source: Source, day: string): { value: number }[] {
    if (source.kind === 'task') return [{ value: this.#valueOf(job, source.task, day) }];
    if (source.kind === 'job') return [{ value: this.outputOf(source.job, day) }];
    const directory = inputDirectory(job, source.kind === 'daily' ? day : 'shared');
    return [...this.files].filter(([path]) => path.startsWith(directory)).map(([, file]) => file);
  }
}

const addendOf = ({ parameter }: ModelJob, { language }: ModelTask): number => (language === 'sql' ? 0 : parameter);

export const inputDirectory = ({ name }: ModelJob, day: string): string => `/${name}/in/${day}`;
export const outputDirectory = ({ name }: ModelJob, day: string): string => `/${name}/out/${day}`;

export function documentOf(job: ModelJob): object {
  const scripts = job.tasks.filter(({ language }) => language === 'script');
  const files = scripts.map(({ name, factor }) => [
    `${name}.mjs`,
    `let text = '';
     for await (const piece of process.stdin) text += piece;
     console.log('n\\n' + ((text.split('\\n')[1] * ${factor} + Number(process.env.FEITIAN_PARAMETER_ADD)) % ${MODULUS}));`,
  ]);
  const output =
    job.output === 'table' ? { table: job.name, partition: { day: '{date}' } } : { path: outputDirectory(job, '{date}'), format: 'csv' };
  const tasks = job.tasks.map((task) => [task.name, { ...fieldsOf(job, task), ...(task === job.tasks.at(-1) && { output }) }]);
  return {
    name: job.name,
    parameters: { add: String(job.parameter) },
    ...(files.length > 0 && { files: Object.fromEntries(files) }),
    tasks: Object.fromEntries(tasks),
  };
}

function fieldsOf(job: ModelJob, { name, sources, factor, language }: ModelTask): object {
  const tables = sources.map((source) => tableOf(job, source));
  if (language === 'script')
    return { run: { command: [process.execPath, `${name}.mjs`], stdin: 'csv', stdout: 'csv' }, input: tables[0], cache: true };
  const value = `sum(if(n < 0, 'negative', n::text)::int) * ${factor} + ${language === 'sql' ? 0 : '{add}'}`;
  return {
    run: {
      sql: `select (${value})::bigint % ${MODULUS} as n from (${tables.map((table) => `select n from ${table}`).join(' union all ')})`,
    },
  };
}

function tableOf(job: ModelJob, source: Source): string {
  if (source.kind === 'task') return source.task.name;
  if (source.kind !== 'job') return `'${inputDirectory(job, source.kind === 'daily' ? '{date}' : 'shared')}/*.csv'`;
  return source.job.output === 'table' ? `${source.job.name} where day = '{date}'` : `'${outputDirectory(source.job, '{date}')}'`;
}
