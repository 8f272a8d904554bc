import { cp, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import postgres from 'postgres';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { dumpDatabase } from '../../../infra/backup/dump-database.ts';
import { loadDatabase } from '../../../infra/backup/load-database.ts';
import { loadTableBeside } from '../../../infra/backup/load-table.ts';
import { readRows } from '../../../infra/backup/restore-file.ts';
import { MIGRATIONS_FOLDER, migrateDatabase } from '../../../infra/database.ts';
import { applyMigrations, prepareMigrations, readMigrations } from '../../../infra/schema-migrations.ts';
import { DirectoryStore } from '../../../services/backup/client.ts';
import type { DatabaseDump } from '../../../services/backup/core/manifest.ts';
import { withPooler } from '../../helpers/pooler.ts';
import { type TestPostgres, withPostgres } from '../../helpers/postgres.ts';
import { lacks } from '../../helpers/requirements.ts';

describe('a dump of the database', () => {
  let server: TestPostgres;
  let directory: string;
  let store: DirectoryStore;
  let made = 0;

  beforeAll(async () => {
    server = await withPostgres();
  });
  afterAll(() => server?.stop());
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'feitian-test-dump-'));
    store = new DirectoryStore(directory);
    return () => rm(directory, { recursive: true, force: true });
  });

  const onServer = async <T>(url: string, work: (sql: postgres.Sql) => Promise<T>): Promise<T> => {
    const sql = postgres(url, { max: 1, onnotice: () => {} });
    try {
      return await work(sql);
    } finally {
      await sql.end();
    }
  };
  const newDatabase = async (): Promise<string> => {
    const name = `db_${++made}`;
    await onServer(server.url, (sql) => sql.unsafe(`create database ${name}`));
    return server.url.replace('/postgres?', `/${name}?`).replace(/\/postgres$/, `/${name}`);
  };
  /** Everything that a program can see of our schemas, rows in an order of their own. */
  const contentOf = (url: string): Promise<Record<string, unknown>> =>
    onServer(url, async (sql) => {
      const tables = await sql`select schemaname || '.' || tablename as name from pg_tables
        where schemaname not in ('pg_catalog', 'information_schema') order by 1`;
      const content: Record<string, unknown> = {};
      for (const { name } of tables)
        content[name] = (await sql.unsafe(`select t::text as row from ${name} t order by 1`)).map(({ row }) => row);
      content.sequences = await sql`select schemaname, sequencename, last_value::text from pg_sequences order by 1, 2`;
      content.constraints = (
        await sql`select conrelid::regclass::text || ' ' || conname || ' ' || pg_get_constraintdef(oid) as c
        from pg_constraint where conrelid <> 0 and connamespace::regnamespace::text in ('pangu', 'dayu', 'shennong') order by 1`
      ).map(({ c }) => c);
      content.triggers = (await sql`select tgname, tgenabled from pg_trigger where not tgisinternal order by 1`).map((each) => ({
        ...each,
      }));
      return content;
    });

  /** Rows that are hard to copy: references in any order, quotas that triggers count, values with every special character. */
  const fill = (url: string): Promise<unknown> =>
    onServer(url, async (sql) => {
      const odd = 'tab\t line\n back\\slash \\N \\. "quotes" 中文 🚀';
      await sql`insert into pangu.inodes (id, parent, name, type, state, size) values ('child', 'root', ${odd}, 'directory', 'closed', 0)`;
      await sql`insert into pangu.quotas (directory, files_max, bytes_max, files, bytes) values ('child', 50, null, 0, 0)`;
      await sql`insert into pangu.inodes (id, parent, name, type, state, size)
        select 'file-' || n, 'child', 'file ' || n, 'file', 'closed', n * 1000 from generate_series(1, 50) n`;
      // A parent whose row comes after its child's.
      await sql`insert into pangu.inodes (id, parent, name, type, state) values ('late', 'root', 'late', 'directory', 'closed')`;
      await sql`update pangu.inodes set parent = 'late' where id = 'child'`;
      await sql`insert into pangu.attributes (inode, name, value) values ('child', 'empty', ''), ('child', 'bytes', '\\x00ff0a5c09')`;
      await sql`insert into pangu.ledger (kind, cause) values ('test', ''), ('test', ${odd})`;
      await sql`insert into shennong.anomalies (fingerprint, starts_at, state, alert, severity, summary, labels, annotations)
        values ('f', '2024-02-29 23:59:59.123456+02', 'firing', 'A', 'page', ${odd}, ${sql.json({ odd })}, '{}')`;
    });

  it('comes back whole in an empty database: rows, counters of quotas, sequences, constraints and triggers', async () => {
    const [from, to] = [await newDatabase(), await newDatabase()];
    await migrateDatabase(from);
    await fill(from);
    const dump = await dumpDatabase(from, store, 'sets/one/postgres/');
    await loadDatabase(to, store, dump);
    const [before, after] = [await contentOf(from), await contentOf(to)];
    expect(before['pangu.quotas']).toEqual(['(child,50,,50,1275000)']);
    expect(after).toEqual(before);
    // Quotas still hold: the 51st file is one too many.
    const oneMore = onServer(
      to,
      (sql) => sql`insert into pangu.inodes (id, parent, name, type, state) values ('x', 'child', 'x', 'file', 'closed')`,
    );
    await expect(oneMore).rejects.toThrow('over quota');
    await migrateDatabase(to);
    // The copy has the same fingerprints.
    const again = await dumpDatabase(to, store, 'sets/two/postgres/');
    const seen = ({ tables }: DatabaseDump) => tables.map(({ schema, name, rows, fingerprint }) => ({ schema, name, rows, fingerprint }));
    expect(seen(again)).toEqual(seen(dump));
    for (const { name } of dump.tables.map(({ file }) => file)) expect((await stat(join(directory, name))).mode & 0o777).toBe(0o600);
  });

  it('shows one snapshot, whatever is written meanwhile', async () => {
    const from = await newDatabase();
    await migrateDatabase(from);
    await onServer(from, async (sql) => {
      let writes = 0;
      const dump = await dumpDatabase(from, store, 'sets/one/postgres/', {
        onTable: async () => {
          writes++;
          await sql`insert into pangu.settings (name, value) values (${`late-${writes}`}, '')`;
        },
      });
      expect(writes).toBeGreaterThan(10);
      expect(dump.tables.find(({ name }) => name === 'settings')!.rows).toBe(0);
    });
  });

  it.skipIf(lacks('pgbouncer'))('is the same through a pooler, and with other formats and time limits on the server', async () => {
    const [from, to] = [await newDatabase(), await newDatabase()];
    await migrateDatabase(from);
    await fill(from);
    const direct = await dumpDatabase(from, store, 'sets/direct/postgres/');
    for (const url of [from, to])
      await onServer(url, async (sql) => {
        const name = new URL(url).pathname.slice(1);
        const settings = {
          bytea_output: 'escape',
          datestyle: 'German',
          timezone: 'Asia/Shanghai',
          idle_in_transaction_session_timeout: 50,
        };
        for (const [setting, value] of Object.entries(settings)) await sql.unsafe(`alter database ${name} set ${setting} = '${value}'`);
      });
    const pooler = await withPooler(server.url, 'transaction');
    try {
      // Longer than an idle transaction may take.
      const onTable = async ({ table }: { table: string }) => void (table === 'pangu.inodes' && (await delay(100)));
      const pooled = await dumpDatabase(pooler.urlOf(from), store, 'sets/pooled/postgres/', { onTable });
      expect(pooled.tables.map(({ name, fingerprint }) => ({ name, fingerprint }))).toEqual(
        direct.tables.map(({ name, fingerprint }) => ({ name, fingerprint })),
      );
      await loadDatabase(pooler.urlOf(to), store, pooled, { checkTables: true });
      const attributes = pooled.tables.find(({ name }) => name === 'attributes')!;
      expect(await loadTableBeside(pooler.urlOf(to), store, attributes)).toBe('restored.pangu_attributes');
    } finally {
      await pooler.stop();
    }
    expect((await contentOf(to))['pangu.inodes']).toEqual((await contentOf(from))['pangu.inodes']);
  });

  it('of an older version is loaded into the tables of that version, and newer migrations run over its rows', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'feitian-test-migrations-'));
    try {
      const [from, to] = [await newDatabase(), await newDatabase()];
      const now = readMigrations();
      // The version before `reserved` came to inodes.
      const [{ until }] = [now.split(now.newest)];
      const old = until.slice(0, 11);
      expect(old.at(-1)!.sql.join()).toContain('inodes_random_index');
      await onServer(from, async (sql) => {
        await prepareMigrations(sql);
        await applyMigrations(sql, old);
        await sql`insert into pangu.inodes (id, parent, name, type, state, size) values ('old', 'root', 'old', 'file', 'closed', 7)`;
      });
      const dump = await dumpDatabase(from, store, 'sets/old/postgres/');
      expect(dump.migratedTo).toBe(old.at(-1)!.folderMillis);

      // One migration more than there is today: it changes what is there, and adds a generated column.
      await cp(MIGRATIONS_FOLDER, folder, { recursive: true });
      const journalFile = join(folder, 'meta/_journal.json');
      const journal = JSON.parse(await readFile(journalFile, 'utf8'));
      journal.entries.push({ ...journal.entries.at(-1), idx: journal.entries.length, when: now.newest + 1, tag: 'next' });
      await writeFile(journalFile, JSON.stringify(journal));
      const next = `update pangu.inodes set name = 'renamed' where id = 'old';--> statement-breakpoint
        alter table pangu.inodes add column kib bigint generated always as (size / 1024) stored`;
      await writeFile(join(folder, 'next.sql'), next);
      await loadDatabase(to, store, dump, { migrations: readMigrations(folder) });
      const [row] = await onServer(to, (sql) => sql`select name, size, reserved, kib from pangu.inodes where id = 'old'`);
      expect(row).toEqual({ name: 'renamed', size: '7', reserved: null, kib: '0' });

      // What is computed is left out of the next dump, and a version that does not know the last migration refuses it.
      const newest = await dumpDatabase(to, store, 'sets/new/postgres/');
      expect(newest.tables.find(({ name }) => name === 'inodes')!.columns.map(({ name }) => name)).not.toContain('kib');
      const again = await newDatabase();
      await expect(loadDatabase(again, store, newest)).rejects.toThrow('newer version');
      await loadDatabase(again, store, newest, { migrations: readMigrations(folder) });
      expect(await contentOf(again)).toEqual(await contentOf(to));
    } finally {
      await rm(folder, { recursive: true, force: true });
    }
  });

  it('gives one table back beside the one that is in use, for somebody who lost some rows', async () => {
    const url = await newDatabase();
    await migrateDatabase(url);
    await fill(url);
    const dump = await dumpDatabase(url, store, 'sets/one/postgres/');
    const attributes = dump.tables.find(({ name }) => name === 'attributes')!;
    await onServer(url, (sql) => sql`delete from pangu.attributes`);
    expect(await loadTableBeside(url, store, attributes)).toBe('restored.pangu_attributes');
    await expect(loadTableBeside(url, store, attributes)).rejects.toThrow('already exists');
    expect(await loadTableBeside(url, store, attributes, 'second')).toBe('restored.second');
    await onServer(url, (sql) => sql`insert into pangu.attributes select * from restored.pangu_attributes where name = 'bytes'`);
    expect((await contentOf(url))['pangu.attributes']).toEqual(['(child,bytes,"\\\\x00ff0a5c09")']);
    // What was restored is in no backup.
    expect((await dumpDatabase(url, store, 'sets/two/postgres/')).tables.map(({ schema }) => schema)).not.toContain('restored');
  });

  it('can be read without a database', async () => {
    const url = await newDatabase();
    await migrateDatabase(url);
    await fill(url);
    const { tables } = await dumpDatabase(url, store, 'sets/one/postgres/');
    const columns = ['id', 'parent', 'name', 'size', 'deleted_at'] as const;
    const read: object[] = [];
    for await (const row of readRows(store, tables.find(({ name }) => name === 'inodes')!, columns)) read.push(row);
    const rows = await onServer(url, (sql) => sql`select id, parent, name, size::text, deleted_at from pangu.inodes order by id`);
    expect(read.sort((a, b) => ((a as { id: string }).id < (b as { id: string }).id ? -1 : 1))).toEqual(rows.map((row) => ({ ...row })));
  });

  it('that is damaged changes nothing, and neither does a database that is in use', async () => {
    const [from, to] = [await newDatabase(), await newDatabase()];
    await migrateDatabase(from);
    await fill(from);
    const dump = await dumpDatabase(from, store, 'sets/one/postgres/');
    const path = join(directory, dump.tables.find(({ name }) => name === 'quotas')!.file.name);
    const whole = await readFile(path);
    const broken = Buffer.from(whole);
    broken[broken.length - 20]! ^= 1;
    for (const content of [broken, whole.subarray(0, -5)]) {
      await writeFile(path, content);
      await expect(loadDatabase(to, store, dump)).rejects.toThrow();
      expect((await contentOf(to)).sequences).toEqual([]);
    }
    await writeFile(path, whole);
    await loadDatabase(to, store, dump);
    await expect(loadDatabase(to, store, dump)).rejects.toThrow('already has tables of Feitian');
    expect(await readdir(join(directory, 'tmp'))).toEqual([]);
  });
});
