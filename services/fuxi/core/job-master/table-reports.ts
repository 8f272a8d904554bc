import type { TableProgress } from '../../progress-contract.ts';

/** Collects how far each task is with its tables. Its instances report in any order, and a new attempt begins from nothing. */
export class TableReports<Table extends { table: string }> {
  readonly #tasks = new Map<string, { attempt: number; tables: Map<string, Table> }>();

  record({ task, attempt, tables }: TableProgress<Table>): void {
    if (attempt > (this.#tasks.get(task)?.attempt ?? 0)) this.#tasks.set(task, { attempt, tables: new Map() });
    const known = this.#tasks.get(task)!;
    for (const table of attempt === known.attempt ? tables : [])
      known.tables.set(table.table, { ...known.tables.get(table.table), ...table });
  }

  finish(task: string, tables: Table[]): void {
    this.record({ task, attempt: Number.POSITIVE_INFINITY, tables });
  }

  byTask(): Record<string, Table[]> {
    const sorted = (tables: Iterable<Table>): Table[] => [...tables].sort((a, b) => (a.table < b.table ? -1 : 1));
    return Object.fromEntries([...this.#tasks].map(([task, { tables }]) => [task, sorted(tables.values())]));
  }
}
