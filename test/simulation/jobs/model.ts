/** What the tables must hold, by the model of the generated month. It knows what users have asked for, and nothing of files, attempts or changes. */
import assert from 'node:assert/strict';
import { linesOf, type Row, type Table, write } from '../../helpers/month/model.ts';
import { loadOf, shapeOf, TABLES, type TableName, type Work } from './work.ts';

type Tables = Partial<Record<TableName, Table>>;

export class Model {
  readonly works = new Map<string, Work>();
  /** How often it has changed. */
  changes = 0;
  #tables: Tables = {};
  /** By work: the tables before its publication. */
  readonly #before = new Map<string, Tables>();

  workOf = (workflowId: string): Work => this.works.get(workflowId.split('-')[0]!)!;
  isPublished = (workflowId: string): boolean => this.#before.has(this.workOf(workflowId).id);

  /** All of the work happens at this moment. */
  publish(workflowId: string): void {
    const work = this.workOf(workflowId);
    assert(!this.#before.has(work.id), `${workflowId} publishes work that is published already`);
    this.changes++;
    this.#before.set(work.id, { ...this.#tables });
    for (const table of work.tables)
      this.#tables[table] = write(shapeOf(table), 'inside', this.#tables[table], loadOf(work, table, this.#tables.totals?.rows ?? []));
  }

  undo(workflowId: string): void {
    const { id, tables } = this.workOf(workflowId);
    for (const table of tables) this.#tables[table] = this.#before.get(id)![table] ?? { ...this.#tables[table]!, rows: [] };
  }

  /** For a statement of another writer. */
  change(table: TableName, rowsAfter: (rows: Row[]) => Row[]): void {
    const before = this.#tables[table]!;
    this.#tables[table] = { ...before, rows: rowsAfter(before.rows) };
  }

  assertEquals(rowsOf: (table: TableName) => Row[]): void {
    for (const table of TABLES) {
      const found = linesOf(rowsOf(table));
      const wanted = linesOf(this.#tables[table]?.rows ?? []);
      assert.deepEqual(found, wanted, `the table ${table} has [${found.join('; ')}], and its model [${wanted.join('; ')}]`);
    }
  }
}
