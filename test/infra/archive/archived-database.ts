import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import postgres from 'postgres';
import { ARCHIVE_SETTINGS } from '../../../infra/postgres/archive/settings.ts';
import { removeLinkedPostgresData } from '../../../infra/postgres/embedded/data-directory.ts';
import { postgresPrograms } from '../../../infra/setup/postgres.ts';
import { Archiver, type ArchiverOptions } from '../../../services/archive/archiver.ts';
import type { ArchiveStatus } from '../../../services/archive/contract.ts';
import { MARKER } from '../../../services/archive/stored-series.ts';
import { openStore, writeJson } from '../../../services/backup/client.ts';
import { silentLogger } from '../../../services/base/log.ts';
import { eventually } from '../../helpers/eventually.ts';
import { type RunningPostgres, startPostgres } from '../start-postgres.ts';

/** A database like that of a cluster, with its archiver in this process. */
export class ArchivedDatabase {
  readonly #base: string;
  readonly clusterDir: string;
  /** The backup directory. */
  readonly backups: string;
  status: ArchiveStatus = {};
  series: string | undefined;
  #server: RunningPostgres | undefined;
  #archiver: Archiver | undefined;
  #sql: postgres.Sql | undefined;

  private constructor(base: string) {
    this.#base = base;
    // Names that a shell, Postgres's settings or a path in ASCII would not survive.
    this.clusterDir = join(base, `clus ter's "100%p" 集群`);
    this.backups = join(base, `back ups' "$HOME %f" 备份`);
  }

  /** With a table `notes`, before the first base backup. */
  static async open(): Promise<ArchivedDatabase> {
    const database = new ArchivedDatabase(await mkdtemp(join(tmpdir(), 'feitian-archive-')));
    await writeJson(database.store, MARKER, { clusterDir: database.clusterDir });
    await database.startServer();
    await database.sql`create table notes (id int generated always as identity, text text)`;
    return database;
  }

  /** With its first base backup. */
  static async start(): Promise<ArchivedDatabase> {
    const database = await ArchivedDatabase.open();
    await database.startArchiver();
    await database.until(({ moments = [] }) => moments.length > 0);
    return database;
  }

  async until(condition: (status: ArchiveStatus) => boolean): Promise<void> {
    await eventually(() => {
      if (!condition(this.status)) throw new Error(JSON.stringify(this.status));
    });
  }

  get store() {
    return openStore(this.backups);
  }

  get sql(): postgres.Sql {
    return this.#sql!;
  }

  get url(): string {
    return this.#server!.url;
  }

  async startServer(settings: Readonly<Record<string, string>> = ARCHIVE_SETTINGS): Promise<void> {
    this.#server = await startPostgres(this.clusterDir, settings);
    this.#sql = postgres(this.#server.url, { max: 1, onnotice: () => {} });
  }

  async startArchiver(options: Partial<ArchiverOptions> = {}): Promise<void> {
    const { runAs } = await postgresPrograms();
    this.status = {};
    this.#archiver = new Archiver({
      cluster: 'local',
      databaseUrl: this.#server!.url,
      dataDir: join(this.clusterDir, 'postgres'),
      runAs,
      store: this.store,
      keepMs: () => 7 * 86_400_000,
      ...(this.series ? { series: this.series } : {}),
      onSeries: (series) => {
        this.series = series;
      },
      onStatus: (status) => {
        this.status = status;
      },
      log: silentLogger,
      pollEveryMs: 200,
      ...options,
    });
    this.#archiver.start();
  }

  /** Writes a row. @returns a point in time at which it was committed, and before which nothing else is written. */
  async write(text: string): Promise<number> {
    await this.sql`insert into notes (text) values (${text})`;
    const [clock] = await this.sql`select ceil(extract(epoch from clock_timestamp()) * 1000)::float8 as ms`;
    const { ms } = clock as { ms: number };
    await eventually(() => {
      if (Date.now() <= ms) throw new Error('the clock has not moved on');
    });
    return ms;
  }

  async notes(): Promise<string[]> {
    return (await this.sql`select text from notes order by id`).map(({ text }) => text as string);
  }

  /** Resolves when the archive reaches this point in time. */
  async archivedTo(ms: number): Promise<void> {
    await this.sql`select pg_switch_wal()`;
    await this.until(({ moments = [] }) => moments.some(({ toMs }) => toMs >= ms));
  }

  /** As a crash would. */
  async killServer(): Promise<void> {
    process.kill(this.#server!.pid, 'SIGKILL');
    await this.#server!.stop();
    await this.#sql!.end({ timeout: 0 });
  }

  /** Its processes may live for a moment longer than a server that was killed, and keep the next one from starting. */
  async startAgain(): Promise<void> {
    await eventually(() => this.startServer());
  }

  async stopArchiver(): Promise<void> {
    await this.#archiver?.stop();
    this.#archiver = undefined;
  }

  /** As the launcher does: Postgres hands over the rest of its log while it stops, and the archiver ends last. */
  async stopAll(): Promise<void> {
    await this.#sql?.end({ timeout: 1 });
    await this.#server?.stop();
    this.#server = undefined;
    await this.stopArchiver();
  }

  async remove(): Promise<void> {
    await this.stopAll();
    await removeLinkedPostgresData(join(this.clusterDir, 'postgres'));
    await rm(this.#base, { recursive: true, force: true });
  }
}
