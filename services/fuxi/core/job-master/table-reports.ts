/** Collects how far each task that publishes a schema is with its tables. Its instances report in any order, and a new attempt begins from nothing. */

import type { AttemptReport } from '../../batch-contract.ts';
import type { MirroredTable } from '../../mirror-contract.ts';
import type { BuiltTable, JobProgress, JobResult, ReportedTable, TableProgress } from '../../progress-contract.ts';
import type { Task } from '../document/job.ts';
import { readsDatabase } from '../kinds/program-facts.ts';

export class TableReports {
  readonly #tasks = new Map<string, { attempt: number; tables: Map<string, ReportedTable> }>();
  readonly #taskOf: (name: string) => Task | undefined;

  constructor(taskOf: (name: string) => Task | undefined) {
    this.#taskOf = taskOf;
  }

  record({ task, attempt, tables }: TableProgress): void {
    if (attempt > (this.#tasks.get(task)?.attempt ?? 0)) this.#tasks.set(task, { attempt, tables: new Map() });
    const known = this.#tasks.get(task)!;
    if (attempt < known.attempt) return;
    for (const table of tables) known.tables.set(table.table, { ...known.tables.get(table.table), ...table });
  }

  finish(task: string, { mirrored, built }: AttemptReport = {}): void {
    const tables = mirrored ?? built;
    if (tables) this.record({ task, attempt: Number.POSITIVE_INFINITY, tables });
  }

  progress(): Pick<JobProgress, 'mirrors' | 'built'> {
    const progress: Pick<JobProgress, 'mirrors' | 'built'> = {};
    for (const [task, { tables }] of this.#tasks) {
      const sorted = [...tables.values()].sort((a, b) => (a.table < b.table ? -1 : 1));
      const program = this.#taskOf(task)?.program;
      if (program && readsDatabase(program)) progress.mirrors = { ...progress.mirrors, [task]: sorted as MirroredTable[] };
      else progress.built = { ...progress.built, [task]: sorted as BuiltTable[] };
    }
    return progress;
  }

  /** The tables for the job's result, without the views. */
  results(): NonNullable<JobResult['tables']> {
    const { mirrors = {}, built = {} } = this.progress();
    const copies = Object.values(mirrors).flat();
    const relations = Object.values(built).flat();
    return [
      ...copies.map(({ table, rows = 0, snapshotAtMs }) => ({ table, rows, snapshotAtMs })),
      ...relations.flatMap(({ table, rows }) => (rows === undefined ? [] : { table, rows })),
    ];
  }
}
