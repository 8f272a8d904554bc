import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeAll } from 'vitest';
import { quoted } from '../../../../services/base/sql-quote.ts';
import type {
  DatabaseExport,
  DatabaseKind,
  DatabaseSession,
  DatabaseSource,
  ExportResult,
  Part,
  Snapshot,
  Workspace,
} from '../../../../services/connections/database-contract.ts';
import { loadDriver } from '../../../../services/connections/databases.ts';
import { openAttemptDatabase } from '../../../../services/fuxi/functions/attempt-database.ts';
import { declareColumns, writeTable } from '../../../../services/fuxi/functions/write-table.ts';
import { type Certificate, certificateFor } from '../../../helpers/certificate.ts';
import { type OutsideClient, type OutsideDatabase, type OutsideProduct, startOutsideDatabase } from '../../../helpers/outside-databases.ts';

/** A server in New York and a container's DuckDB for the tests of one file. Sessions and clients end with their test. */
export class Harness {
  readonly product: OutsideProduct;
  readonly kind: DatabaseKind;
  server!: OutsideDatabase;
  certificate!: Certificate;
  workspace!: Workspace;
  #closers: (() => Promise<unknown>)[] = [];
  #count = 0;

  constructor(product: OutsideProduct) {
    this.product = product;
    this.kind = product === 'postgres' ? product : 'mysql';
    beforeAll(async () => {
      this.certificate = await certificateFor('127.0.0.1');
      this.server = await startOutsideDatabase(product, this.certificate, 'America/New_York');
      const directory = await mkdtemp(join(tmpdir(), 'feitian-test-driver-'));
      const { connection, close } = await openAttemptDatabase({ cpu: 1, memoryMiB: 512, virtual: {} }, directory);
      this.workspace = { connection, directory };
      const admin = await this.server.connect();
      this.query = admin.query;
      await admin.query(this.pick('set timezone = UTC', "set time_zone = '+00:00', sql_mode = 'STRICT_TRANS_TABLES'"));
      if (product === 'oracle-mysql')
        await admin.query('set global cte_max_recursion_depth = 10000000, session cte_max_recursion_depth = default');
      return async () => {
        close();
        await admin.end();
        await Promise.all([this.server.stop(), rm(directory, { recursive: true })]);
      };
    }, 120_000);
    afterEach(() => Promise.all(this.#closers.splice(0).map((close) => close())));
  }

  /** Runs in UTC. Other clients have the server's zone. */
  query!: OutsideClient['query'];

  pick = <T>(postgres: T, mysql: T, oracle: T = mysql): T => ({ postgres, mysql, 'oracle-mysql': oracle })[this.product];
  newName = (): string => `t${++this.#count}`;
  defer = (close: () => Promise<unknown>): void => void this.#closers.push(close);
  /** A table expression whose column `seq` counts from 1. */
  series = (count: number): string =>
    this.pick(
      `generate_series(1, ${count}) as seq`,
      `seq_1_to_${count}`,
      `(with recursive s (seq) as (select 1 union all select seq + 1 from s where seq < ${count}) table s) as series`,
    );
  values = async (sql: string): Promise<unknown[][]> => (await this.query(sql)).map(Object.values);
  duck = async (sql: string): Promise<unknown[][]> => (await this.workspace.connection.runAndReadAll(sql)).getRowsJson();

  async table(columns: string, rows?: string): Promise<string> {
    const name = this.newName();
    await this.query(`create table ${name} (${columns})`);
    if (rows) await this.query(`insert into ${name} ${rows}`);
    return name;
  }

  /** @returns the URL of a new user */
  async user(...grants: string[]): Promise<string> {
    const name = this.newName();
    await this.query(`create user ${name} ${this.pick('password', 'identified by')} 'p@ss/w:rd?#%'`);
    for (const grant of grants) await this.query(`grant ${grant} to ${name}`);
    return this.server.url.replace(/app:.*@/, `${name}:${encodeURIComponent('p@ss/w:rd?#%')}@`);
  }

  async client(): Promise<OutsideClient> {
    const client = await this.server.connect();
    this.defer(client.end);
    return client;
  }

  async session(url = this.server.url, ca?: string): Promise<DatabaseSession> {
    const session = await (await loadDriver(this.kind))(url, { ca });
    this.defer(session.close);
    return session;
  }

  /** Stores a part as a task does. @returns a DuckDB relation */
  async readPart(session: DatabaseSession, snapshot: Snapshot, part: Part = { index: 0, count: 1 }): Promise<string> {
    const { connection, directory } = this.workspace;
    const path = join(directory, `${this.newName()}.parquet`);
    await session.read(snapshot, part, this.workspace, async (query) => {
      const rows = `query(${quoted(query)})`;
      await writeTable(connection, rows, { columns: await declareColumns(connection, rows) }, path);
    });
    return `read_parquet(${quoted(path)})`;
  }

  async read(source: DatabaseSource, cursor?: string, url?: string): Promise<Snapshot & { rows: string }> {
    const session = await this.session(url);
    try {
      const snapshot: Snapshot = JSON.parse(JSON.stringify(await session.begin(source, cursor)));
      return { ...snapshot, rows: await this.readPart(session, snapshot) };
    } finally {
      await session.close();
    }
  }

  /** By default, each call is a newer publication of the same scope. */
  async write(target: Partial<DatabaseExport> & { table: string }, rows: string | undefined, url?: string): Promise<ExportResult> {
    const publication = { runId: this.newName(), atMs: this.#count };
    const session = await this.session(url);
    const exported = { target: { isIncremental: false, scope: 'job/task', publication, ...target }, rows };
    const [result] = await session.writeAll([exported], this.workspace).finally(session.close);
    return result!;
  }

  /** The statements of the sessions of `app`. */
  async backends(): Promise<string[]> {
    const sql = this.pick(
      "select query from pg_stat_activity where usename = 'app'",
      "select info from information_schema.processlist where user = 'app'",
    );
    return (await this.values(sql)).map(String);
  }
}
