/**
 * Finds the columns that the inputs of a repository's tasks will have once their jobs have run, also across jobs and views, for follow-columns.ts.
 * A mirror's are those of its source. Only a run shows the columns of a function, a command or another read of a database, so those that it has
 * last published stand in.
 */

import type { TableColumn } from '../../../services/datasets/contract.ts';
import { DatasetError } from '../../../services/datasets/contract.ts';
import type { DeclaredInput } from '../../../services/fuxi/core/document/declared-data.ts';
import { patternSource, sqlSource } from '../../../services/fuxi/core/document/inputs.ts';
import type { FileSource, SqlTableSource, Task } from '../../../services/fuxi/core/document/job.ts';
import { publishedOutput } from '../../../services/fuxi/core/document/job.ts';
import { upstreamOf } from '../../../services/fuxi/core/document/task-graph.ts';
import { publishedSchemaOf, readsDatabase } from '../../../services/fuxi/core/kinds/program-facts.ts';
import type { NextCopy } from '../../../services/fuxi/core/plan/next-copies.ts';
import type { StoredRows, TableDestination } from '../../../services/fuxi/tables-contract.ts';
import { replacesAll } from '../../../services/fuxi/tables-contract.ts';
import { plainPath } from '../../../services/lineage/core/locations.ts';
import { describeColumnChanges } from '../../../services/odps/client.ts';
import { schemaOfTable } from '../../../services/odps/copies-contract.ts';
import { jobTableName } from '../../../services/odps/core/table-name.ts';
import { areAllKnown, bindQuery, lookUpInputs, type MaybeColumns } from '../follow-columns.ts';
import { maySee } from './context.ts';
import { readFileColumns } from './file-columns.ts';
import type { JobNode } from './job-graph.ts';
import { type JobGraph, readsOnSomeDay } from './job-graph.ts';
import type { PlannedMirror } from './planned-mirrors.ts';
import type { Planning } from './planning.ts';

export interface Columns {
  /** Undefined if they are unknown. */
  columns?: readonly TableColumn[] | undefined;
  /** Why they are unknown. Absent if the cause is a mistake, or has been named at an earlier task. */
  why?: string;
  /** The SQL tables that they follow from. */
  tables: string[];
  /** The outputs whose published columns have stood in. */
  assumed: { job: string; task: string }[];
  /** A copy whose source could not be asked, if other columns there would give other names here. */
  unread?: string | undefined;
}

export interface BoundTask extends Columns {
  /** It is a query, and was checked against the columns of all its inputs. */
  isBound?: true;
  /** Those columns, by table. */
  inputs?: Record<string, readonly TableColumn[]>;
  /** What DuckDB says of the query. */
  problem?: string | undefined;
  missingTables: string[];
  /** The `unread` of one of its inputs. */
  unreadInput?: string | undefined;
  /** Why some of its inputs are unknown. */
  unknown: string[];
}

export interface BoundLoad extends Columns {
  problem?: string;
}

export type ColumnsByTable = ReadonlyMap<string, readonly TableColumn[]>;

const UNKNOWN: Columns = { tables: [], assumed: [] };

/** Shows whether a query hands on the columns that it does not name. */
const ADDED_COLUMN: TableColumn = { name: 'a column that the source has added', type: 'INTEGER' };

const originOf = (all: readonly Columns[]): Columns => ({
  tables: [...new Set(all.flatMap(({ tables }) => tables))],
  assumed: [...new Set(all.flatMap(({ assumed }) => assumed))],
});

const columnsOf = (inputs: Record<string, Columns>): Record<string, MaybeColumns> =>
  Object.fromEntries(Object.entries(inputs).map(([port, { columns }]) => [port, columns]));

const describeWriter = (task: Task | undefined): string => (task && readsDatabase(task.program) ? 'the mirror copies' : 'a program writes');

const areSame = (a: readonly TableColumn[], b: readonly TableColumn[]): boolean => describeColumnChanges(a, b).length === 0;

/** Call one method at a time: a task that is asked for while it is being bound is taken to be in a cycle. */
export class ColumnFlow {
  readonly #planning: Planning;
  readonly #graph: JobGraph;
  readonly #stored: ColumnsByTable;
  readonly #drifted: ColumnsByTable;
  /** Undefined while it is being bound. */
  readonly #tasks = new Map<Task, BoundTask | undefined>();
  readonly #loads = new Map<Task, BoundLoad>();
  readonly #copies = new Map<NextCopy['columns'], BoundLoad>();

  /**
   * @param graph the jobs that write the tables
   * @param stored the present columns
   * @param drifted the columns that copies get without any of those jobs
   */
  constructor(planning: Planning, graph: JobGraph, stored: ColumnsByTable, drifted: ColumnsByTable = new Map()) {
    this.#drifted = drifted;
    this.#planning = planning;
    this.#graph = graph;
    this.#stored = stored;
  }

  async ofTask(node: JobNode, name: string): Promise<BoundTask> {
    const { task, stored } = node.tasks[name]!;
    if (this.#tasks.has(task)) return this.#tasks.get(task)!;
    this.#tasks.set(task, undefined);
    const missingTables: string[] = [];
    const inputs = await lookUpInputs<Columns>(task, {
      wrap: (columns) => ({ ...UNKNOWN, columns }),
      ofTask: (source) => this.ofTask(node, source),
      ofStored: async (port, source) => {
        if (source.kind === 'files') return this.#ofFiles(node, task, port, source);
        // Only checks, the readers of a mirror and tasks with `when` see what their own job writes.
        const isTooEarly =
          !stored[port] &&
          !(task.checksOf ?? task.mirrors ?? task.when) &&
          this.#graph.writersOf(source).every((writer) => writer === node);
        const found = isTooEarly ? undefined : await this.#ofTable(source.table, stored[port]);
        if (!found) missingTables.push(source.table.sqlTable);
        return found ?? UNKNOWN;
      },
    });
    const all = Object.values(inputs);
    const bound = {
      ...originOf(all),
      missingTables,
      unreadInput: all.find(({ unread }) => unread)?.unread,
      unknown: all.flatMap(({ why }) => why ?? []),
      ...(await this.#bind(node, task, inputs)),
    };
    this.#tasks.set(task, bound);
    return bound;
  }

  /** The columns of a task's SQL table after its load. */
  async ofLoad(node: JobNode, name: string): Promise<BoundLoad> {
    const { task } = node.tasks[name]!;
    if (!this.#loads.has(task)) this.#loads.set(task, await this.#load(task.load!, await this.ofTask(node, name)));
    return this.#loads.get(task)!;
  }

  /** The columns of a mirror's copy after its next run. */
  async ofCopy({ whyUnread }: PlannedMirror, { name, columns }: NextCopy): Promise<Columns> {
    const destination: TableDestination = { table: name, replacesColumns: true, createsSchema: true };
    if (!this.#copies.has(columns)) this.#copies.set(columns, await this.#load(destination, { columns, tables: [name], assumed: [] }));
    return { columns: this.#copies.get(columns)!.columns, tables: [name], assumed: [], unread: whyUnread && name };
  }

  async #bind(node: JobNode, task: Task, inputs: Record<string, Columns>): Promise<Partial<BoundTask>> {
    const known = columnsOf(inputs);
    const bound = await bindQuery(this.#planning.services, task, known);
    if (areAllKnown(known) && (bound.columns || bound.problem)) {
      const unread = bound.columns && (await this.#unreadHandedOn(task, inputs, bound.columns));
      return { ...bound, isBound: true, inputs: known, unread };
    }
    const columns = task.load && this.#stored.get(jobTableName(task.load.table));
    if (columns) return { columns, assumed: [{ job: node.name, task: task.name }] };
    const what = readsDatabase(task.program) ? 'a database' : maySee(this.#planning, node.document) ? `the task ${task.name}` : 'its input';
    return task.program.kind === 'sql' ? {} : { why: `only a run shows the columns of ${what}` };
  }

  /** The `unread` of an input, if a further column there would be among the task's `columns` too. */
  async #unreadHandedOn(task: Task, inputs: Record<string, Columns>, columns: readonly TableColumn[]): Promise<string | undefined> {
    const unread = Object.values(inputs).find((input) => input.unread)?.unread;
    if (!unread) return undefined;
    const widened = columnsOf(inputs);
    for (const [port, input] of Object.entries(inputs)) if (input.unread) widened[port] = [...input.columns!, ADDED_COLUMN];
    const bound = await bindQuery(this.#planning.services, task, widened);
    return bound.columns?.length === columns.length ? undefined : unread;
  }

  async #load(load: TableDestination, { columns, tables, assumed, why, unread }: Columns): Promise<BoundLoad> {
    const stored = this.#stored.get(jobTableName(load.table));
    if (columns && stored && replacesAll(load) && areSame(stored, columns)) return { columns: stored, tables, assumed, unread };
    try {
      const after = await this.#planning.services.sqlTables.columnsAfter(load, [...(columns ?? [])]);
      return { columns: columns && after, tables, assumed, why, unread };
    } catch (error) {
      if (!(error instanceof DatasetError)) throw error;
      return { tables, assumed, problem: error.reason };
    }
  }

  /** A task that is being bound, or that comes after one, writes too late for the present reader. */
  #isPending({ job, tasks }: JobNode, name: string): boolean {
    if (this.#tasks.get(tasks[name]!.task)) return false;
    return upstreamOf(job.tasks, name).some((each) => this.#tasks.has(tasks[each.name]!.task) && !this.#tasks.get(tasks[each.name]!.task));
  }

  /** The tasks of jobs with a schedule come first. */
  #writers(input: DeclaredInput, writes: (task: Task) => unknown): { node: JobNode; task: Task }[] {
    return this.#graph
      .writersOf(input)
      .sort((a, b) => Number(!a.document.schedule) - Number(!b.document.schedule))
      .flatMap((node) =>
        Object.values(node.job.tasks)
          .filter((task) => writes(task) && !this.#isPending(node, task.name))
          .map((task) => ({ node, task })),
      );
  }

  /** Undefined if the table does not exist, and no job would create it first. */
  async #ofTable(source: SqlTableSource, rows: StoredRows | undefined): Promise<Columns | undefined> {
    const name = jobTableName(source.sqlTable);
    const present = (!source.at && this.#drifted.get(name)) || rows?.columns;
    const stored: Columns | undefined = rows && {
      tables: [name],
      assumed: [],
      ...(rows.isEmpty ? { why: `${name} has never had a row` } : { columns: present }),
    };
    if (source.at) return stored;
    const loads: BoundLoad[] = [];
    for (const { node, task } of this.#writers(sqlSource(source), ({ load }) => load && jobTableName(load.table) === name))
      loads.push(await this.ofLoad(node, task.name));
    if (loads.length > 0) {
      const { columns, why } = loads.find((each) => !each.columns || !rows || !areSame(each.columns, rows.columns)) ?? stored!;
      return { ...originOf([{ tables: [name], assumed: [] }, ...loads]), columns, why, unread: loads.find((each) => each.unread)?.unread };
    }
    for (const mirror of this.#planning.mirrors.filter(({ node }) => node.isSent && this.#graph.nodes.includes(node))) {
      const copy = mirror.next.find((each) => each.name === name);
      if (copy) return this.ofCopy(mirror, copy);
    }
    const [mirror] = this.#writers(sqlSource(source), ({ program }) => publishedSchemaOf(program) === schemaOfTable(name));
    const [pipeline] = this.#graph.writersOf(sqlSource(source)).filter(({ job }) => job.pipeline);
    if (!mirror && !pipeline) return stored;
    return {
      ...(stored ?? { tables: [], why: `only a run shows whether ${describeWriter(mirror?.task)} ${name}` }),
      assumed: [{ job: (mirror?.node ?? pipeline!).name, task: mirror?.task.name ?? '' }],
    };
  }

  async #ofFiles(node: JobNode, task: Task, port: string, { files }: { files: FileSource[] }): Promise<Columns> {
    const first = patternSource(files[0]!.filePattern);
    const writers = this.#writers(
      first,
      (each) => publishedOutput(each) && readsOnSomeDay(first, plainPath(publishedOutput(each)!.directory)),
    );
    const written = writers.length === 1 && files.length === 1 ? await this.ofTask(writers[0]!.node, writers[0]!.task.name) : undefined;
    // The types of CSV and JSON are inferred again, from the rows.
    if (written?.columns && publishedOutput(writers[0]!.task)!.format === 'parquet')
      return { ...originOf([written]), columns: written.columns };
    if (written?.problem) return UNKNOWN;
    const read = await readFileColumns(this.#planning, node, task.name, port);
    const columns =
      read.columns && (written?.columns?.map((column) => read.columns!.find(({ name }) => name === column.name) ?? column) ?? read.columns);
    return { ...read, columns, tables: [], assumed: writers.map((writer) => ({ job: writer.node.name, task: writer.task.name })) };
  }
}
