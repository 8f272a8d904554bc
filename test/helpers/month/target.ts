/** A table that a job writes, what the model expects in it, and what people do to it in SQL. */
import { isDeepStrictEqual } from 'node:util';
import { quoted } from '../../../services/base/sql-quote.ts';
import type { JobDefinition } from './document.ts';
import { CUT_TEXT_LENGTH, followsProgram, hasCutTexts, lacksLabel, linesOf, type Row, type Table, withColumns } from './model.ts';
import type { Damage, Side } from './scenario.ts';
import type { Servers } from './servers.ts';

export class Target {
  expected: Table | undefined;
  readonly side: Side;
  readonly name: string;
  readonly run: (statement: string) => Promise<unknown>;
  readonly #servers: Servers;
  readonly #job: JobDefinition;
  /** `others` restores the other tables that exports keep in the schema. */
  readonly #backups: { table: Table; others: string }[] = [];

  constructor(servers: Servers, job: JobDefinition, side: Side) {
    this.#servers = servers;
    this.#job = job;
    this.side = side;
    this.name = side === 'inside' ? job.id : `${job.id}.target`;
    this.run = side === 'inside' ? servers.sql : servers.postgres;
  }

  /** Says how the table differs from the model, if it does. */
  async difference(): Promise<string | undefined> {
    const { expected } = this;
    const [found, wanted] = [linesOf(await this.#rows()), linesOf(expected?.rows ?? [])];
    if (expected?.rows.length && found.length > 0 && followsProgram(this.#job.shape, this.side, expected)) {
      found.push((await this.#servers.sql(`describe ${this.name}`)).map((column) => column.slice(0, 2)).join(' '));
      wanted.push(Object.entries(expected.columns).join(' '));
    }
    const missing = wanted.filter((line) => !found.includes(line) || !found.splice(found.indexOf(line), 1));
    const lines = [...missing.map((line) => `  lacks ${line}`), ...found.map((line) => `  has   ${line}`)];
    return lines.length > 0
      ? [`the table ${this.name}`, ...lines.map((line) => line.replace(/(text=.{8})\S+/, '$1…'))].join('\n')
      : undefined;
  }

  async #rows(): Promise<Row[]> {
    const cut = `regexp_replace(to_json(t)::text, '("text":"[^"]{${CUT_TEXT_LENGTH}})[^"]*', '\\1')`;
    const json = hasCutTexts(this.#job.shape) ? cut : 'to_json(t)::text';
    const rows = await this.run(`select ${json} from ${this.name} t`).catch((error) => {
      if (/does not exist|no table/.test(error.message)) return [];
      throw error;
    });
    return (rows as object[]).map((row) => JSON.parse(Object.values(row)[0]));
  }

  async backUp(): Promise<void> {
    if (!this.expected) return;
    const { postgres } = this.#servers;
    const tables = `select schemaname || '.' || tablename as name from pg_tables where schemaname = '${this.#job.id}' and tablename ~ '^feitian'`;
    let others = '';
    for (const { name } of this.side === 'outside' ? await postgres(tables) : []) {
      const [{ rows } = {}] = await postgres(`select coalesce(json_agg(t), '[]')::text as rows from ${name} t`);
      others += `delete from ${name}; insert into ${name} select * from json_populate_recordset(null::${name}, ${quoted(String(rows))});`;
    }
    this.#backups.push({ table: this.expected, others });
  }

  async damage(how: Damage): Promise<void> {
    const { expected, name, run } = this;
    if (!expected) return;
    if (how === 'restore' || how === 'restoreDatabase') return this.#restore(expected, how);
    await run(`${{ delete: 'delete from', truncate: 'truncate', drop: 'drop table', rebuild: 'drop table' }[how]} ${name}`);
    this.expected = how === 'drop' ? undefined : { ...expected, rows: [], ...(how === 'rebuild' && { isOfJob: false }) };
    if (how !== 'rebuild') return;
    const columns = Object.entries(expected.columns).map((column) => column.join(' '));
    await run(`create table ${name} (${columns}) ${this.#job.shape.mode === 'partition' ? 'partitioned by (day)' : ''}`);
  }

  /** Brings back the latest backup that has other rows, which fit the table. */
  async #restore(present: Table, how: Damage): Promise<void> {
    const backup = this.#backups.findLast(
      ({ table }) =>
        table.rows.length > 0 && !lacksLabel(present, table.rows) && !isDeepStrictEqual(linesOf(table.rows), linesOf(present.rows)),
    );
    if (!backup) return;
    const { columns, rows } = withColumns(backup.table, present.columns);
    const values = rows.map((row) => `(${Object.values(row).map((value) => (typeof value === 'string' ? quoted(value) : String(value)))})`);
    const into = `${this.name} (${Object.keys(columns)}) values ${values}`;
    if (how === 'restoreDatabase' && this.side === 'inside') await this.run(`insert overwrite ${into}`);
    else for (const statement of [`delete from ${this.name}`, `insert into ${into}`]) await this.run(statement);
    if (how === 'restoreDatabase' && backup.others) await this.run(backup.others);
    this.expected = { ...present, rows };
  }

  /** Runs a statement that adds, retypes or drops a column. */
  async alter(statement: string, column: string, type?: string): Promise<void> {
    await this.run(statement);
    const { [column]: _, ...columns } = this.expected!.columns;
    this.expected = withColumns(this.expected!, { ...columns, ...(type && { [column]: type }) });
  }

  /** Deletes the appended rows whose batch begins with this text. */
  async deleteBatches(prefix: string): Promise<void> {
    if (!this.expected) return;
    await this.run(`delete from ${this.name} where batch like '${prefix}%'`);
    this.expected = { ...this.expected, rows: this.expected.rows.filter(({ batch }) => !String(batch).startsWith(prefix)) };
  }

  /** Postgres rejects each change of a row during `work`, but only at the commit. So no check can foresee it. */
  async whileClosed(work: () => Promise<unknown>): Promise<void> {
    if (!this.expected) return;
    await this.run(`create constraint trigger closed after insert or update or delete on ${this.name}
      initially deferred for each row execute function reject()`);
    await work();
    await this.run(`drop trigger closed on ${this.name}`);
  }
}
