/** Runs the tasks of a job on tables, each in a real runner, over a real Pangu. It plans their inputs as the job's planner does. */
import { spawnSync } from 'node:child_process';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type DuckDBConnection, DuckDBInstance } from '@duckdb/node-api';
import { newId } from '../../../../services/base/ids.ts';
import { asTableFiles, FileInput, inferParquetSchema, inferTable } from '../../../../services/datasets/client.ts';
import type { TableFormat } from '../../../../services/datasets/contract.ts';
import type { AttemptResult } from '../../../../services/fuxi/batch-contract.ts';
import { attemptPath, type OneOutput, type TaskInput } from '../../../../services/fuxi/contract.ts';
import { decodeProgram, type EncodedProgram } from '../../../../services/fuxi/core/document/encoding.ts';
import { readTableSchema } from '../../../../services/fuxi/functions/read-schema.ts';
import { type AttemptAssignment, toEnvironment } from '../../../../services/fuxi/runner/messages.ts';
import { RunnerProcess } from '../../../../services/fuxi/tubo/runner-process.ts';
import { type PanguCluster, startPanguCluster } from '../../../helpers/pangu-cluster.ts';
import { lacks } from '../../../helpers/requirements.ts';

export type FilesInput = TaskInput & { kind: 'files'; splits: object };
export type Failed = AttemptResult & { ok: false };

export interface TaskSpec extends Partial<Pick<AttemptAssignment, 'input' | 'sideInputs' | 'timeoutMs' | 'env' | 'isDivided'>> {
  program: EncodedProgram;
  files?: Record<string, string>;
  /** One instance for each. @default one instance for each part of the input */
  values?: NonNullable<AttemptAssignment['values']>[];
  /** The format of a published file beside the table. */
  publish?: TableFormat;
  hasOutput?: false;
  memoryMiB?: number;
}

export interface TaskRun {
  results: (AttemptResult & { ok: true })[];
  logs: string[];
  published: Buffer[];
  /** The task's table, as the input of another task. */
  table(): Promise<FilesInput>;
}

export const lacksPythonTables = (): boolean =>
  lacks('pyarrow, pandas and polars', spawnSync('python3', ['-c', FIND_LIBRARIES]).status === 0);
const FIND_LIBRARIES = "from importlib.util import find_spec; assert all(map(find_spec, ['pyarrow', 'pandas', 'polars']))";

interface Container {
  runner: RunnerProcess;
  directory: string;
}

const MEMORY_MIB = 512;

export class TableTasks {
  #idle: Container | undefined;
  readonly cluster: PanguCluster;
  readonly connection: DuckDBConnection;
  readonly directory: string;

  private constructor(cluster: PanguCluster, connection: DuckDBConnection, directory: string) {
    this.cluster = cluster;
    this.connection = connection;
    this.directory = directory;
  }

  static async start(): Promise<TableTasks> {
    const compile = (await import('../../../../infra/bin/compile.mjs' as string)) as { compiledMain(): Promise<string> };
    process.env.FEITIAN_BUILD = dirname(await compile.compiledMain());
    const connection = await (await DuckDBInstance.create()).connect();
    return new TableTasks(await startPanguCluster(), connection, await mkdtemp(join(tmpdir(), 'feitian-test-tables-')));
  }

  async stop(): Promise<void> {
    await this.#idle?.runner.kill();
    await this.cluster.stop();
    await rm(this.directory, { recursive: true, force: true });
  }

  /** Runs the instances one after the other in one container. Rejects with the first failed attempt as the cause. */
  async run(spec: TaskSpec): Promise<TaskRun> {
    const { pangu } = this.cluster;
    const program = decodeProgram(spec.program);
    const { input = { kind: 'none' }, sideInputs, memoryMiB = MEMORY_MIB } = spec;
    const task = newId('task');
    const { runner, directory } = await this.#runnerFor(spec, memoryMiB);
    for (const [name, text] of Object.entries(spec.files ?? {})) {
      await mkdir(dirname(join(directory, 'work', name)), { recursive: true });
      await writeFile(join(directory, 'work', name), text);
    }
    const outputs: OneOutput[] = [{ kind: 'files', directory: `/${task}/table`, format: 'parquet', isTable: true }];
    if (spec.publish) outputs.unshift({ kind: 'files', directory: `/${task}/published`, format: spec.publish });
    for (const output of outputs) await pangu.mkdir(output.directory, { recursive: true });
    const run: TaskRun = { results: [], logs: [], published: [], table: () => this.#tableOf(`/${task}/table`, run.results) };
    const instances = spec.values?.length ?? (input.kind === 'files' ? (input as FilesInput).splits.instances.length : 1);
    try {
      for (let instance = 0; instance < instances; instance++) {
        const logFile = join(directory, `${task}.${instance}.log`);
        const assignment: AttemptAssignment = {
          job: { workflowId: 'job', runId: 'run', name: 'job', user: 'tester' },
          task,
          instance,
          attempt: 1,
          resources: { cpu: 1, memoryMiB, virtual: {} },
          program,
          input,
          output: spec.hasOutput === false ? { kind: 'none' } : { kind: 'several', outputs },
          unpacked: 'package',
          logFile,
          isLast: instance === instances - 1,
          timeoutMs: spec.timeoutMs,
          env: spec.env,
          ...(spec.isDivided && { isDivided: true, saved: { directory: `/${task}/saved`, runStartMs: 0, mayExist: false } }),
          ...(sideInputs ? { sideInputs } : {}),
          ...(spec.values ? { values: spec.values[instance]! } : {}),
        };
        const result = (await runner.run(assignment, () => {}))!;
        if (!result.ok) throw new Error(result.message, { cause: result });
        run.results.push(result);
        run.logs.push(await readFile(logFile, 'utf8').catch(() => ''));
        if (spec.publish && !result.hasNoFiles) run.published.push(await pangu.readFile(attemptPath(outputs[0]!.directory, instance, 1)));
      }
      return run;
    } finally {
      const isReusable = run.results.length === instances && !runner.isSpent && memoryMiB === MEMORY_MIB;
      if (isReusable && !this.#idle) this.#idle = { runner, directory };
      else await runner.kill();
    }
  }

  /** As on a node, a runner serves further tasks until one has failed. */
  async #runnerFor({ files, program }: TaskSpec, memoryMiB: number): Promise<Container> {
    const idle = this.#idle;
    this.#idle = undefined;
    if (idle && (!files || 'function' in program) && memoryMiB === MEMORY_MIB && (await idle.runner.endTask()) !== 'nothing') {
      const work = join(idle.directory, 'work');
      for (const name of await readdir(work)) await rm(join(work, name), { recursive: true });
      return idle;
    }
    await idle?.runner.kill();
    const directory = join(this.directory, newId('container'));
    for (const name of ['work', 'scratch', 'tmp']) await mkdir(join(directory, name), { recursive: true });
    await writeFile(join(directory, 'package.json'), '{ "type": "module" }');
    const { pangu, nuwaAddress } = this.cluster;
    const settings = { cluster: pangu.cluster, node: 'n1', nuwa: [nuwaAddress], programs: [], sharedDirectories: [], directory };
    const env = { PATH: process.env.PATH!, ...toEnvironment(settings) };
    return { runner: await RunnerProcess.start({ directory, env, memoryMiB }), directory };
  }

  async failure(spec: TaskSpec): Promise<Failed> {
    const error = await this.run(spec).then(
      () => new Error('the task did not fail'),
      (error: Error) => error,
    );
    if (!error.cause) throw error;
    return error.cause as Failed;
  }

  /** The table that a task with this program and input writes. */
  async tableOf(spec: TaskSpec): Promise<FilesInput> {
    return (await this.run(spec)).table();
  }

  async #tableOf(directory: string, results: TaskRun['results']): Promise<FilesInput> {
    const paths = results.flatMap(({ instance, hasNoFiles }) => (hasNoFiles ? [] : attemptPath(directory, instance, 1)));
    return this.#plan(paths, 'parquet', (files) => readTableSchema(this.connection, files, this.directory));
  }

  /** Stores a user's files, and plans them for one instance. */
  async userFiles(format: TableFormat, ...contents: (string | Buffer)[]): Promise<FilesInput> {
    const paths = contents.map(() => `/${newId('file')}.${format}`);
    for (const [i, path] of paths.entries()) await this.cluster.pangu.writeFile(path, contents[i]!);
    return this.#plan(paths, format, (files) =>
      format === 'parquet' ? inferParquetSchema(this.connection, files, this.directory) : inferTable(files, format),
    );
  }

  async parquetOf(query: string, options = ''): Promise<Buffer> {
    const path = join(this.directory, `${newId()}.parquet`);
    await this.connection.run(`copy (${query}) to '${path}' (format parquet${options})`);
    return readFile(path);
  }

  async #plan(
    paths: string[],
    kind: TableFormat,
    read: (files: ReturnType<typeof asTableFiles>) => ReturnType<typeof readTableSchema>,
  ): Promise<FilesInput> {
    const { pangu } = this.cluster;
    const sizes = await Promise.all(paths.map(async (path) => (await pangu.stat(path)).size));
    const input = new FileInput({ pangu, objects: () => Promise.reject(new Error('no objects')) }, [], { kind });
    const table = await read(asTableFiles(input, { files: paths, sizes }));
    return { kind: 'files', format: { kind }, splits: { files: paths, sizes, table, instances: [sizes.map((size, i) => [i, 0, size])] } };
  }

  /** The rows of a query over a table, as an SQL task publishes them in JSON. */
  async rows(input: FilesInput, sql = 'from input'): Promise<Record<string, unknown>[]> {
    const { published } = await this.run({ program: { sql }, input, publish: 'json' });
    return published.flatMap((file) => String(file).split('\n').slice(0, -1)).map((line) => JSON.parse(line));
  }
}

export const typesOf = ({ splits }: FilesInput): Record<string, string> =>
  Object.fromEntries(splits.table!.columns.map(({ name, type }) => [name, type.replaceAll('"', '')]));

/** Divides a single Parquet file among instances at these rows. */
export const cutAtRows = (input: FilesInput, bounds: readonly number[]): FilesInput => ({
  ...input,
  countsRows: true,
  splits: { ...input.splits, instances: bounds.slice(1).map((end, i) => [[0, bounds[i]!, end - bounds[i]!]]) },
});

export const python = (source: string, batchRows?: number): Pick<TaskSpec, 'program' | 'files'> => ({
  program: { function: 'model.py#fit', language: 'python', ...(batchRows ? { batchRows } : {}) },
  files: { 'model.py': source },
});

export const typescript = (source: string, batchRows?: number): Pick<TaskSpec, 'program' | 'files'> => ({
  program: { function: 'model.ts#fit', language: 'typescript', ...(batchRows ? { batchRows } : {}) },
  files: { 'model.ts': source },
});
