/**
 * The keeper of one Postgres instance. From the database's record (its desired state) it derives a duty: run Postgres, keep it stopped (`rest`), or
 * upgrade it. If the duty fails or the record asks for another, the keeper aborts it and starts over. A build is an installation of Postgres.
 */
import { existsSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { reasonOf } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { backupStoreOf, findSpan } from '../backup-store.ts';
import { type Database, RdsError } from '../contract.ts';
import { type Duty, dutyOf } from '../core/duty.ts';
import { accessRules, settingsOf } from '../core/postgres-settings.ts';
import type { DatabaseInstance, Inspection } from '../keeper-contract.ts';
import type { Keepers } from '../keepers.ts';
import type { PostgresBuild } from '../programs-contract.ts';
import { storedBuild, writeArchiveMarker } from './backups.ts';
import { Builds } from './builds.ts';
import type { KeeperContext } from './engine.ts';
import { availableExtensions } from './extensions.ts';
import { hasData, removeFromHome, writePrivateFile } from './home.ts';
import { killPostgres } from './kill-postgres.ts';
import { createDataDirectory } from './make-data.ts';
import { readNotes } from './notes.ts';
import { type DataDirectory, HBA_FILE, withPrivatePostgres } from './private-postgres.ts';
import { InstanceRoutes } from './routes.ts';
import { InstanceKilled, RunningInstance } from './running.ts';
import { revertUnstartable } from './startable-settings.ts';
import { pauseSubscriptions } from './subscriptions.ts';
import { type Upgrade, upgradeData } from './upgrade-data.ts';

/** Restart delays: after a first failure, after repeated ones, and (`gaveUp`) after killing the instance, so that a standby can take over. */
const RESTART_DELAY_MS = { first: 200, later: 3_000, gaveUp: 8_000 };
const PRIMARY_POLL_MS = 500;

export interface KeeperOptions {
  context: KeeperContext;
  pangu: PanguClient;
  keepers: Keepers;
}

export class Keeper {
  running: RunningInstance | undefined;
  readonly #options: KeeperOptions;
  readonly #routes: InstanceRoutes;
  /** The settings as of the keeper's start. Changes apply only when it restarts, so that the instances change one after the other. */
  readonly #atStart: Pick<Database, 'pool'>;
  readonly #builds: Builds;
  readonly #stopping = new AbortController();
  readonly #workLoop: Promise<void>;
  /** The last record seen. `#isRemoved` is set if the database was removed since. */
  #database: Database;
  #isRemoved = false;
  #duty: { duty: Duty; over: AbortController } | undefined;
  #state: DatabaseInstance['state'] = 'starting';
  #problem: string | undefined;
  readonly #revertedSettings: string[] = [];

  constructor(options: KeeperOptions, database: Database) {
    this.#options = options;
    this.#database = this.#atStart = database;
    this.#builds = new Builds(options.context, database.build, () => this.#database.newExtensions ?? []);
    const { ports } = options.context;
    this.#routes = new InstanceRoutes(options.context, database.name, database.pool ? ports.pool : ports.postgres, this.#stopping.signal);
    this.#workLoop = this.#work();
  }

  get database(): Database {
    return this.#database;
  }

  get status(): DatabaseInstance {
    const { node, host, ports } = this.#options.context;
    const address = `${host.reachable}:${ports.postgres}`;
    const running = this.running?.status;
    const reverted = this.#revertedSettings.length > 0 ? { revertedSettings: this.#revertedSettings } : {};
    return { node, address, revision: 0, state: this.#state, ...running, ...reverted, problem: running?.problem ?? this.#problem };
  }

  /** Call this with each new record; undefined if the database was removed. */
  follow(database: Database | undefined): void {
    this.#database = database ?? this.#database;
    this.#isRemoved = database === undefined;
    if (!isDeepStrictEqual(this.#wantedDuty, this.#duty?.duty)) this.#duty?.over.abort(new Error('the record has changed'));
  }

  async stop(): Promise<void> {
    this.#routes.set([]);
    this.#stopping.abort(new Error('the keeper stops'));
    await this.#workLoop;
  }

  async inspect(): Promise<Inspection> {
    const { running } = this;
    const notes = await readNotes(this.#options.context.home, this.#database.version);
    const inventory = await running?.takeInventory();
    return {
      inventory,
      availableExtensions: inventory && (await availableExtensions(running!.socket)),
      notes,
      rebuiltIndexes: running?.guard.rebuiltIndexes ?? 0,
    };
  }

  async upgradeOf(to: number, signal: AbortSignal): Promise<Upgrade> {
    const { home, output } = this.#options.context;
    const { name, parameters, version } = this.#database;
    const [old, next] = [await this.#builds.choose(version, true), await this.#builds.choose(to, true)];
    return {
      home,
      output,
      name,
      parameters,
      from: { version, bin: old.bin },
      to: { version: to, bin: next.bin },
      settings: settingsOf(this.#database),
      signal,
    };
  }

  get #wantedDuty(): Duty {
    return dutyOf(this.#isRemoved ? undefined : this.#database, this.#options.context.node);
  }

  async #work(): Promise<void> {
    const { home, log } = this.#options.context;
    while (!this.#stopping.signal.aborted) {
      const { duty, over } = (this.#duty = { duty: this.#wantedDuty, over: new AbortController() });
      const signal = AbortSignal.any([over.signal, this.#stopping.signal]);
      try {
        killPostgres(home);
        await this.#perform(duty, signal);
        this.#problem = undefined;
      } catch (error) {
        if (signal.aborted) continue;
        const isFirst = this.#problem === undefined;
        this.#problem = reasonOf(error);
        log.error({ problem: this.#problem }, 'instance.failed');
        if (duty.kind === 'upgrade') await this.#wait('notUpgraded', signal);
        else
          await pause(
            RESTART_DELAY_MS[error instanceof InstanceKilled && this.#database.nodes.length > 1 ? 'gaveUp' : isFirst ? 'first' : 'later'],
            signal,
          );
      }
    }
  }

  async #perform(duty: Duty, signal: AbortSignal): Promise<void> {
    if (duty.kind === 'run') return await this.#run(signal);
    this.#problem = undefined;
    if (duty.kind === 'rest') return await this.#wait('resting', signal);
    this.#state = 'upgrading';
    await upgradeData(await this.upgradeOf(duty.to, signal));
    await this.#wait('upgraded', signal);
  }

  async #wait(state: DatabaseInstance['state'], signal: AbortSignal): Promise<void> {
    this.#state = state;
    while (!signal.aborted) await pause(3_600_000, signal);
    this.#state = 'starting';
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { context, pangu } = this.#options;
    const { version, isReplicated } = this.#database;
    this.#state = 'copying';
    const build = await this.#ensureData(signal).finally(() => (this.#state = 'starting'));
    signal.throwIfAborted();
    // A running instance keeps its version and replication mode, even if the record changes.
    const database = (): Database => ({ ...this.#database, version, isReplicated });
    const primary = (): Promise<DatabaseInstance | undefined> => this.#primary();
    const store = backupStoreOf(this.#database, pangu);
    const onProblem = (problem: string | undefined): void => void (this.#problem = problem);
    this.running = new RunningInstance({
      context,
      database,
      store,
      primary,
      build,
      routes: this.#routes,
      pool: this.#atStart.pool,
      keepersAlive: async () => (await this.#options.keepers.of(this.#database)).size,
      instances: () => this.#options.keepers.instances(this.#database),
      onInventory: (inventory) => this.#builds.record(inventory),
      trySettings: () => this.#trySettings({ ...context, bin: build.bin, directory: String(version), signal }, true),
      onProblem,
      signal,
    });
    await this.running.run().finally(() => (this.running = undefined));
  }

  /** Finds, creates or restores the data; Patroni copies a standby's. Never replaces lost data by an empty database. @returns the build to run */
  async #ensureData(signal: AbortSignal): Promise<PostgresBuild> {
    const { context, pangu } = this.#options;
    const { home, node, key } = context;
    const database = this.#database;
    const { version, state, nodes, origin, isReplicated } = database;
    if (await hasData(home, version)) return await this.#prepareStart(signal);
    if (state !== 'creating' || nodes[0] !== node) {
      if (isReplicated) return await this.#prepareCopy(signal);
      throw new RdsError(
        'NotPossible',
        `its files are not in ${home.real}. If they are lost, see "When all instances are lost" in docs/databases.md`,
      );
    }
    await writeArchiveMarker(backupStoreOf(database, pangu), database);
    await writePrivateFile(home, HBA_FILE, accessRules(true));
    const store = origin && backupStoreOf(origin, pangu);
    const source = store && {
      store,
      span: await findSpan(store, origin.moment),
      targetTime: origin.moment,
      build: await storedBuild(store, version),
    };
    const build = await this.#builds.choose(version, isReplicated, source?.build);
    const settings = { ...settingsOf(database), archive_mode: 'off' };
    await createDataDirectory({ ...context, bin: build.bin, signal }, database, { source, settings, key });
    return build;
  }

  /** Prepares existing data. Indexes must be checked against the build before any write, so logical subscriptions are paused until then. */
  async #prepareStart(signal: AbortSignal): Promise<PostgresBuild> {
    const { context } = this.#options;
    const { version, nodes, isReplicated } = this.#database;
    const build = await this.#builds.choose(version, isReplicated);
    const isAlone = nodes.length === 1 && !existsSync(context.home.at(`${version}/standby.signal`));
    const files = { ...context, bin: build.bin, directory: String(version), signal };
    await this.#trySettings(files);
    if (isAlone && (await this.#builds.inventory())?.subscriptions.length !== 0)
      await withPrivatePostgres(files, settingsOf(this.#database), pauseSubscriptions);
    return build;
  }

  /** Reverts `alter system` settings with which Postgres would not start. Errors are only logged: a full disk must not keep Postgres down. */
  async #trySettings(files: DataDirectory, isRunning = false): Promise<void> {
    try {
      this.#revertedSettings.push(...(await revertUnstartable(files, settingsOf(this.#database), isRunning)));
    } catch (error) {
      this.#options.context.log.warn({ error: reasonOf(error) }, 'settings.not_tried');
    }
  }

  /** Patroni copies the data from the primary, but polls for one only every 10 s and stalls on an interrupted copy. So wait and clean up here. */
  async #prepareCopy(signal: AbortSignal): Promise<PostgresBuild> {
    const { version } = this.#database;
    const { home, output } = this.#options.context;
    this.#state = 'starting';
    output.write(`its files are not in ${home.real}, so it waits for a primary to copy them from`);
    for (; ; await pause(PRIMARY_POLL_MS, signal)) {
      signal.throwIfAborted();
      const primary = await this.#primary();
      if (!primary) continue;
      await removeFromHome(home, version);
      return await this.#builds.choose(version, true, primary.build);
    }
  }

  async #primary(): Promise<DatabaseInstance | undefined> {
    return (await this.#options.keepers.primary(this.#database))?.instance;
  }
}
