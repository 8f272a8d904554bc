/**
 * One run of Postgres under its keeper. Every second or two, this class polls Postgres, and reconciles settings, users, routes and backups with the
 * database's record (its desired state) and the instance's role (primary or standby). If Postgres, Patroni or the disk hangs, it kills the instance,
 * so that a standby can take over. An `Engine` starts Postgres, directly or through Patroni.
 *
 * A database's data depends on the installed Postgres binaries (the *build*), and an *inventory* lists what it needs from them. A `BuildGuard` keeps
 * clients out until the build matches the inventory.
 */
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { archiveCommand } from '../../archive/client.ts';
import { systemClock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import { type Loop, type LoopOptions, startLoop } from '../../base/loop.ts';
import { ADMIN, type Database } from '../contract.ts';
import { servesReads } from '../core/build-mismatch.ts';
import { LAG_BYTES_MAX } from '../core/goals.ts';
import { isIsolated, type Replies, trackReplies } from '../core/isolation.ts';
import {
  accessRules,
  REPLICATED_SETTINGS,
  REPLICATOR,
  refusesWrites,
  settingsOf,
  settingsText,
  TLS_SETTINGS,
} from '../core/postgres-settings.ts';
import { ROUTES, STOP_MS_MAX } from '../core/service.ts';
import type { DatabaseInstance, Inventory } from '../keeper-contract.ts';
import type { PostgresBuild } from '../programs-contract.ts';
import { ARCHIVE_REQUESTS_DIRECTORY, type BackupsOptions, InstanceBackups } from './backups.ts';
import { BuildGuard, type GuardOptions, type Role } from './build-guard.ts';
import type { Child } from './child.ts';
import { type PostgresSocket, withSql } from './connect.ts';
import { DiskUse, probeDisk } from './disk.ts';
import { type Engine, type EngineStatus, SETTINGS_FILE } from './engine.ts';
import { removeOtherVersions, writePrivateFile } from './home.ts';
import { killPostgres } from './kill-postgres.ts';
import { applyRoles } from './owner.ts';
import { startPatroni } from './patroni.ts';
import { startPooler } from './pooler.ts';
import { watchActivity } from './postgres-activity.ts';
import { readPostmasterState } from './postmaster-file.ts';
import { HBA_FILE } from './private-postgres.ts';
import { keepReadersGranted } from './readers.ts';
import type { InstanceRoutes } from './routes.ts';
import { type PostgresSample, samplePostgres } from './sample.ts';
import { startPlain } from './single-instance.ts';
import { installCertificate } from './tls.ts';
import { Watchdog } from './watchdog.ts';

/** Polls are more frequent while there is no primary, because clients are waiting. */
const POLL_MS = { running: 1_000, streaming: 2_000, waiting: 500 };
/** A standby that has lost its primary serves reads for as long as a failover may take. After that, its data would be silently stale. */
const READS_WITHOUT_PRIMARY_MS = 30_000;

const CHECKPOINT_EVERY_MS = 10_000;
const CERTIFICATE_POLL_MS = 3_000;
const ASK_STANDBYS_EVERY_MS = 3_000;

/** The error for an instance that its keeper has killed, so that another instance can take over. */
export class InstanceKilled extends Error {
  constructor(why: string) {
    super(`the instance was killed, because ${why}`);
  }
}

export interface RunningOptions
  extends Pick<BackupsOptions, 'context' | 'database' | 'store' | 'primary' | 'signal'>,
    Pick<GuardOptions, 'onInventory' | 'trySettings'> {
  build: PostgresBuild;
  routes: InstanceRoutes;
  /** Whether to run PgBouncer: the record's `pool` when the keeper started. */
  pool: boolean;
  /** How many of the database's keepers are registered in Nuwa. `instances` has the statuses of those that answer. */
  keepersAlive(): Promise<number>;
  instances(): Promise<DatabaseInstance[]>;
  /** Called with the reason when Postgres can't start, and without one when it runs. */
  onProblem(problem: string | undefined): void;
}

export class RunningInstance {
  readonly socket: PostgresSocket;
  readonly backups: InstanceBackups;
  readonly guard: BuildGuard;
  engine: Engine | undefined;
  /** The last result of the health query; undefined while Postgres accepts no connections. */
  sample: PostgresSample | undefined;
  readonly #options: RunningOptions;
  readonly #watchdog: Watchdog;
  readonly #disk = new DiskUse();
  readonly #isolated = new AbortController();
  #replies: Replies | undefined;
  #engineStatus: EngineStatus = { isLeader: false };
  /** The settings and `pg_hba` rules that were last written, and those that Postgres last reloaded. */
  #writtenConfig = '';
  #loadedConfig = '';
  /** Whether Postgres has reloaded its rules since its build was checked and it was last stale. Until then, they reject clients. */
  #hasCheckedRules = false;
  /**
   * Set for a standby that has lost its primary, and for a Postgres that may start as one. It rejects clients itself, because a router that is cut
   * off with it can't learn that it has left its routes.
   */
  #isStale = false;
  #certificate = '';
  #checkpointAtMs = Number.NEGATIVE_INFINITY;
  #applied = { revision: 0, isPrimary: false };
  #streamedAtMs = Number.NEGATIVE_INFINITY;
  #sampledAtMs = 0;
  #problem: string | undefined;
  #copying: Promise<void> | undefined;
  /** Nodes whose standby serves no reads, because its build does not match its data. */
  #unfitNodes: string[] = [];

  constructor(options: RunningOptions) {
    this.#options = options;
    const { home, ports } = options.context;
    this.socket = { sockets: home.sockets, port: ports.postgres };
    this.#watchdog = new Watchdog({
      isAlone: () => options.database().nodes.length === 1,
      isBusy: watchActivity(home),
      claimsReady: async () => /^(ready|standby)$/.test((await readPostmasterState(home.at(options.database().version)))?.state ?? ''),
    });
    this.guard = new BuildGuard({ ...options, socket: this.socket });
    this.backups = new InstanceBackups({ ...options, socket: this.socket, bin: options.build.bin });
  }

  get bin(): string {
    return this.#options.build.bin;
  }

  get status(): Omit<DatabaseInstance, 'node'> {
    const { sample, backups, guard } = this;
    const problem = this.#watchdog.problem ?? guard.problem ?? this.#problem;
    const { version } = this.#options.build;
    const known = { revision: this.#applied.revision, version, build: guard.record, disk: this.#disk.now, problem };
    if (!sample || (!sample.isStandby && !this.#isPrimary))
      return { ...known, state: this.#engineStatus.isCopying ? 'copying' : 'starting' };
    const { connections, lostSlots } = sample;
    const running = { ...known, connections, needsRestart: sample.needsRestart || this.#engineStatus.needsRestart };
    if (sample.isStandby) return { ...running, state: 'standby' };
    if (guard.isClosed) return { ...running, state: 'upgrading' };
    const isRouted = this.#applied.isPrimary && this.#options.routes.isRegistered;
    return {
      ...running,
      state: 'primary',
      isRouted,
      standbys: this.#standbys,
      lostSlots,
      doubtfulSubscriptions: guard.doubtfulSubscriptions,
      backups: backups.status,
      archived: backups.archived,
    };
  }

  get #standbys(): PostgresSample['standbys'] {
    return (this.sample?.standbys ?? []).map((each) => ({
      ...each,
      isSynchronous: each.isSynchronous && each.node === this.#engineStatus.successor,
    }));
  }

  get #isPrimary(): boolean {
    return this.sample?.isStandby === false && this.#engineStatus.isLeader;
  }

  get #followsPrimary(): boolean {
    return performance.now() - this.#streamedAtMs < READS_WITHOUT_PRIMARY_MS;
  }

  get #role(): Role | undefined {
    return this.#isPrimary ? 'primary' : this.sample?.isStandby ? 'standby' : undefined;
  }

  async takeInventory(): Promise<Inventory | undefined> {
    const role = this.#role;
    return role && (await this.guard.check(role));
  }

  /** Primary only: resolves when the backups have everything that a restore needs. Errors: BackupFailed. */
  async flush(): Promise<void> {
    await this.backups.flush();
    await this.#storeBuild();
  }

  async backUp(isNew: boolean): Promise<string | undefined> {
    const problem = await this.backups.backUp(isNew);
    await this.#storeBuild();
    return problem;
  }

  /** Stores a description of the build with the backups. Ignores a failed inventory, which must not fail a backup. */
  async #storeBuild(): Promise<void> {
    await this.takeInventory().catch(() => {});
    if (this.guard.record) await this.backups.storeBuild(this.guard.record);
  }

  /** Reinitializes a standby that needs WAL which the primary has removed. */
  copyAgain(): void {
    const { log } = this.#options.context;
    this.#copying ??= (async () => {
      // Until there is a primary, this standby may have the only copy of the last commits.
      if (!(await this.#options.primary())) return;
      log.warn({}, 'standby.too_far_behind');
      await this.engine?.copyAgain();
    })()
      .catch((error) => log.warn({ error }, 'standby.not_copied_again'))
      .finally(() => (this.#copying = undefined));
  }

  /** Runs until the signal aborts. Fails if a process exits or hangs. No process is left running afterwards. */
  async run(): Promise<void> {
    const { context, database, build, routes, pool, signal } = this.#options;
    const stopLoops = new AbortController();
    let pooler: Child | undefined;
    try {
      await this.#disk.measure(context.home, database().version, database().diskBytes);
      this.#certificate = await installCertificate(context, '');
      await this.#writeSettings(database());
      const engine = (this.engine = await (database().isReplicated ? startPatroni : startPlain)(context, database(), build.bin));
      pooler = pool ? await startPooler(context, database()) : undefined;
      this.#startLoops(engine, pooler, stopLoops.signal);
      const unhealthy = this.#watchdog.untilFailed(AbortSignal.any([signal, stopLoops.signal]));
      const failure = await Promise.race([
        engine.ended,
        once(this.#isolated.signal, 'abort').then(() => new InstanceKilled('it could not reach its standbys')),
        ...(pooler ? [pooler.ended.then(() => pooler!.failure('PgBouncer has ended'))] : []),
        unhealthy.then((why) => why && new InstanceKilled(why)),
      ]);
      if (failure) throw failure;
      stopLoops.abort();
      routes.set([]);
      await Promise.race([engine.stop(), delay(STOP_MS_MAX, undefined, { ref: false })]);
    } finally {
      stopLoops.abort();
      this.sample = undefined;
      await this.#killAll(pooler);
    }
  }

  /** Kills all processes. Does no disk I/O before it has released the leader lock, because the disk may hang. */
  async #killAll(pooler: Child | undefined): Promise<void> {
    const { context, routes } = this.#options;
    this.engine?.kill();
    pooler?.signal('SIGKILL');
    killPostgres(context.home);
    routes.set([]);
    // If Nuwa is unavailable, the lock expires by itself.
    await this.engine?.resign().catch((error) => context.log.warn({ error }, 'lock.not_released'));
    await this.backups.stop();
  }

  #startLoops(engine: Engine, pooler: Child | undefined, signal: AbortSignal): void {
    const { context, database } = this.#options;
    const { home, log } = context;
    const every = (name: string, intervalMs: number, round: LoopOptions['round']): Loop =>
      startLoop({ name, intervalMs, firstMs: 0, signal, clock: systemClock, log, round });
    const nextMs = (): number => POLL_MS[this.#isPrimary ? 'running' : this.sample?.isStreaming ? 'streaming' : 'waiting'];
    const applying = every('apply', POLL_MS.running, (): Promise<void> => this.#apply(engine, signal));
    every('look', POLL_MS.running, async (): Promise<number> => {
      const [sample, engineStatus] = await Promise.all([
        this.#watchdog.watch(samplePostgres(this.socket)),
        engine.poll().catch(() => undefined),
      ]);
      if (signal.aborted) return nextMs();
      if (engineStatus) this.#watchdog.heartbeat('Patroni');
      [this.sample, this.#engineStatus] = [sample, engineStatus ?? this.#engineStatus];
      if (sample || engineStatus?.isCopying) this.#options.onProblem(undefined);
      else if (engineStatus?.problem) this.#options.onProblem(engineStatus.problem);
      this.#replies = sample && trackReplies(this.#replies, sample.replies, performance.now());
      this.#sampledAtMs = performance.now();
      this.#updateRoutes();
      applying.wake();
      return nextMs();
    });
    const grant = keepReadersGranted(this.socket);
    every('readers', POLL_MS.running, async (): Promise<void> => {
      if (this.#isPrimary && this.#applied.revision === database().revision) await grant(database(), this.sample!.databases);
    });
    every('disk', POLL_MS.running, () => this.#disk.measure(home, database().version, database().diskBytes));
    if (context.tls) every('certificate', CERTIFICATE_POLL_MS, () => this.#renewCertificate(engine, pooler));
    // The remaining checks only trigger failovers, which need standbys.
    if (!database().isReplicated) return;
    every('isolation', POLL_MS.running, () => this.#checkIsolation());
    every('standbys', ASK_STANDBYS_EVERY_MS, async (): Promise<void> => {
      const instances = this.#isPrimary ? await this.#options.instances().catch(() => undefined) : [];
      if (instances) this.#unfitNodes = instances.filter(({ build }) => !servesReads(build?.inventory)).map(({ node }) => node);
    });
    this.#watchdog.heartbeat('the disk');
    every('probe', 2 * POLL_MS.running, async (): Promise<void> => {
      await probeDisk(home);
      this.#watchdog.heartbeat('the disk');
    });
  }

  async #renewCertificate(engine: Engine, pooler: Child | undefined): Promise<void> {
    const certificate = await installCertificate(this.#options.context, this.#certificate);
    // SIGHUP would end a program that is still starting.
    if (certificate === this.#certificate || !this.sample) return;
    await withSql(this.socket, (sql) => sql`select pg_reload_conf()`);
    await engine.reloadCertificate?.();
    pooler?.signal('SIGHUP');
    this.#certificate = certificate;
  }

  async #checkIsolation(): Promise<void> {
    const { instances } = this.#options.database();
    if (!this.#isPrimary || !isIsolated(this.#replies!, this.#standbys, instances, this.#sampledAtMs)) return;
    // A primary that has lost contact with its standbys kills itself only if they are alive and can take over.
    if ((await this.#options.keepersAlive()) >= instances) this.#isolated.abort();
  }

  #updateRoutes(): void {
    const { sample } = this;
    if (sample?.isStreaming) this.#streamedAtMs = performance.now();
    else if (this.#isPrimary) this.#streamedAtMs = Number.NEGATIVE_INFINITY;
    const hasReaders = sample?.standbys.some(({ node, lagBytes }) => lagBytes <= LAG_BYTES_MAX && !this.#unfitNodes.includes(node));
    if (!this.#role || !this.#hasCheckedRules || !this.guard.admits(this.#role)) this.#options.routes.set([]);
    else if (this.#isPrimary) this.#options.routes.set(hasReaders ? [ROUTES.port] : [ROUTES.port, ROUTES.readPort]);
    else this.#options.routes.set(sample?.isStandby && this.#followsPrimary && sample.lagBytes <= LAG_BYTES_MAX ? [ROUTES.readPort] : []);
  }

  async #apply(engine: Engine, signal: AbortSignal): Promise<void> {
    const { context } = this.#options;
    const [database, sample, isPrimary] = [this.#options.database(), this.sample, this.#isPrimary];
    const role = this.#role;
    this.#isStale = database.isReplicated === true && (!sample || (sample.isStandby && !this.#followsPrimary));
    if (this.#isStale) this.#hasCheckedRules = false;
    if (role) await this.guard.checkIfDue(role);
    const isChecked = this.guard.record !== undefined && !this.#isStale;
    await this.#writeSettings(database);
    if (!sample || signal.aborted) return;
    this.#updateRoutes();
    this.backups.follow(!isPrimary);
    await this.#enforce(database, sample);
    if (signal.aborted) return;
    this.#hasCheckedRules = isChecked;
    this.#updateRoutes();
    if (isPrimary && !(await this.guard.prepare(database))) return;
    if (isPrimary) void this.backups.storeBuild(this.guard.record!);
    if (database.revision === this.#applied.revision && isPrimary === this.#applied.isPrimary) return;
    try {
      if (isPrimary) await applyRoles(this.socket, database, context.key);
      // Only a primary of a release without TLS needs this.
      if (sample.isStreaming && database.nextPrimary === context.node && !context.tls) await this.guard.copySettings();
      await engine.apply(database, isPrimary);
      await removeOtherVersions(context.home, [database.version, database.oldVersion, database.upgrade?.to]);
      this.#problem = undefined;
    } catch (error) {
      this.#problem = `the last change can't be applied: ${messageOf(error)}`;
      throw error;
    }
    this.#applied = { revision: database.revision, isPrimary };
  }

  async #writeSettings(database: Database): Promise<void> {
    const { home, tls } = this.#options.context;
    const level = this.#disk.now?.level ?? 'ok';
    const keeperSettings = {
      archive_command: archiveCommand(ARCHIVE_REQUESTS_DIRECTORY),
      default_transaction_read_only: refusesWrites(level) ? 'on' : 'off',
      ...(tls && TLS_SETTINGS),
    };
    const [settings, rules] = [
      settingsText({ ...(database.isReplicated && REPLICATED_SETTINGS), ...settingsOf(database), ...keeperSettings }),
      accessRules(this.#isClosed(database) || this.guard.record === undefined, tls !== undefined),
    ];
    if (settings + rules === this.#writtenConfig) return;
    await writePrivateFile(home, SETTINGS_FILE, settings);
    await writePrivateFile(home, HBA_FILE, rules);
    // Postgres also reads the files when it starts, so what it has loaded is unknown from here on.
    [this.#writtenConfig, this.#loadedConfig] = [settings + rules, ''];
  }

  #isClosed({ state }: Database): boolean {
    return state !== 'open' || this.#disk.now?.level === 'closed' || this.guard.isClosed || this.#isStale;
  }

  async #enforce(database: Database, sample: PostgresSample): Promise<void> {
    const isFull = !sample.isStandby && refusesWrites(this.#disk.now?.level ?? 'ok');
    const isClosed = this.#isClosed(database);
    // Test `isStreaming`, not `isStandby`, because Patroni starts a primary as a standby too, but without an upstream.
    const hasOldSlots = sample.isStreaming && sample.logicalSlots > 0;
    if (this.#loadedConfig === this.#writtenConfig && !isFull && !isClosed && !hasOldSlots) return;
    await withSql(this.socket, async (sql) => {
      const isNew = this.#loadedConfig !== this.#writtenConfig;
      if (isNew) await sql`select pg_reload_conf()`;
      this.#loadedConfig = this.#writtenConfig;
      // Ends client sessions; on a full disk only the writing ones. Later transactions can still ask to write, for example to drop a table.
      // A session that waits for a standby has written all, and ending it would show other sessions a commit that a failover can lose.
      if (isClosed || (isFull && isNew))
        await sql`select pg_terminate_backend(pid) from pg_stat_activity
          where backend_type = 'client backend' and usename not in (${ADMIN}, ${REPLICATOR})
            and (${isClosed} or backend_xid is not null and wait_event is distinct from 'SyncRep')`;
      // Drops replication slots left from being the primary. After another promotion, their clients would silently repeat or miss changes.
      if (hasOldSlots)
        await sql`select pg_drop_replication_slot(slot_name) from pg_replication_slots where slot_type = 'logical' and not active`;
      // A checkpoint frees obsolete WAL.
      if (isFull && performance.now() - this.#checkpointAtMs > CHECKPOINT_EVERY_MS) {
        this.#checkpointAtMs = performance.now();
        await sql`checkpoint`;
      }
    });
  }
}
