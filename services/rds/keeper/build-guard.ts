/**
 * Keeps clients out of a running instance until its Postgres build (the installed binaries) is known to match the inventory of its data: the
 * collations and extensions in use. The build can change through an upgrade, a restore, a failover or an update of the node. On a mismatch, the
 * instance is "closed" to clients: a primary until it has adopted the new collations by rebuilding its indexes. A standby can't rebuild, so it serves
 * no reads.
 */
import { isDeepStrictEqual } from 'node:util';
import { hasOtherVersions, reindexChangedCollations } from '../../archive/client.ts';
import { reasonOf } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import { ADMIN, type Database } from '../contract.ts';
import { changedCollations, servesReads } from '../core/build-mismatch.ts';
import { systemSettingsText } from '../core/system-settings.ts';
import type { BuildRecord, Inventory } from '../keeper-contract.ts';
import { passwordOf } from '../passwords.ts';
import { inDatabaseAt, type PostgresSocket, withSql } from './connect.ts';
import type { KeeperContext } from './engine.ts';
import { inventoryOf } from './inventory.ts';
import { readPostmasterState } from './postmaster-file.ts';
import { pauseSubscriptions, resumeSubscriptions } from './subscriptions.ts';
import { copySystemSettings, readSystemSettings, syncSystemSettings } from './system-settings.ts';

export type Role = 'primary' | 'standby';

/** A standby checks more often: its files change when the primary starts to use a collation, or rebuilds indexes. */
const CHECK_EVERY_MS: Readonly<Record<Role, number>> = { primary: 30_000, standby: 4_000 };
/** Gives the standbys time to shut out their clients before rebuilt indexes reach them. */
const STANDBYS_CLOSE_MS = CHECK_EVERY_MS.standby + 2_000;

export interface GuardOptions {
  context: KeeperContext;
  socket: PostgresSocket;
  build: Omit<BuildRecord, 'inventory'>;
  database(): Database;
  /** Called with each inventory that differs from the last one. */
  onInventory(inventory: Inventory): Promise<void>;
  /** Reverts `alter system` settings with which Postgres would not start again. */
  trySettings(): Promise<void>;
  signal: AbortSignal;
}

export class BuildGuard {
  /** Why the last check or rebuild failed. */
  problem: string | undefined;
  rebuiltIndexes = 0;
  /** Subscriptions that ran before the indexes were rebuilt. After a failover, Postgres starts them before the keeper can pause them. */
  doubtfulSubscriptions: string[] | undefined;
  readonly #options: GuardOptions;
  #inventory: Inventory | undefined;
  #lastCheck: { role: Role; atMs: number } | undefined;
  #pid: number | undefined;
  #needsAdoption = false;
  #subscriptionsPaused: boolean | undefined;
  #systemSettings: string | undefined;
  #checking: Promise<unknown> = Promise.resolve();

  constructor(options: GuardOptions) {
    this.#options = options;
  }

  get record(): BuildRecord | undefined {
    return this.#inventory && { ...this.#options.build, inventory: this.#inventory };
  }

  /** Whether only the administrator may connect. */
  get isClosed(): boolean {
    return this.#lastCheck?.role === 'standby' ? !servesReads(this.#inventory) : changedCollations(this.#inventory).length > 0;
  }

  /** Whether the routers may send clients here. After a failed rebuild they may, so that the administrator can fix its cause. */
  admits(role: Role): boolean {
    return this.#lastCheck?.role === role && (!this.isClosed || (role === 'primary' && this.problem !== undefined));
  }

  /** The keeper calls this after each poll, while Postgres is a primary or a standby. */
  async checkIfDue(role: Role): Promise<void> {
    const { context, database } = this.#options;
    // Patroni may have restarted Postgres, with libraries that were updated meanwhile.
    const pid = (await readPostmasterState(context.home.at(database().version)))?.pid;
    if (pid !== this.#pid) [this.#pid, this.#lastCheck] = [pid, undefined];
    const isDue = role !== this.#lastCheck?.role || performance.now() - this.#lastCheck.atMs > CHECK_EVERY_MS[role];
    if (!isDue && systemSettingsText(await readSystemSettings(context.home, database().version)) === this.#systemSettings) return;
    await this.check(role).catch((error) => {
      context.log.warn({ error: reasonOf(error) }, 'build.not_checked');
      // Postgres may have stopped since the poll, as in a switchover. Its role stays unchecked, so it gets no clients.
      if (error?.syscall === 'connect') return;
      if (role !== this.#lastCheck?.role) this.problem = `its extensions and collations can't be checked: ${reasonOf(error)}`;
    });
  }

  /** Copies the primary's `alter system` settings to a standby that is about to take over. */
  async copySettings(): Promise<void> {
    const { context, socket, database } = this.#options;
    await copySystemSettings(context.home, database().version, socket, passwordOf(context.key, database(), ADMIN));
  }

  /** Checks are serialized, so that an old result never replaces a new one. */
  check(role: Role): Promise<Inventory> {
    const checking = this.#checking.then(() => this.#check(role));
    this.#checking = checking.catch(() => {});
    return checking;
  }

  /** Primary only: rebuilds indexes, and pauses or resumes subscriptions. If `isClosed`, shut out clients first. @returns whether it is ready */
  async prepare({ state, nextPrimary, nodes }: Database): Promise<boolean> {
    const { context, socket, signal } = this.#options;
    if (this.#lastCheck?.role !== 'primary') return false;
    // The next primary may have to rebuild indexes first.
    await this.#setPaused(state !== 'open' || nextPrimary !== undefined || this.isClosed);
    if (!this.#needsAdoption) return !this.isClosed;
    this.#needsAdoption = false;
    try {
      const indexes = await reindexChangedCollations(inDatabaseAt(socket), () => pause(nodes.length > 1 ? STANDBYS_CLOSE_MS : 0, signal));
      this.rebuiltIndexes += indexes;
      context.log.info({ indexes }, 'collations.adopted');
      await this.check('primary');
    } catch (error) {
      context.log.error({ error: reasonOf(error) }, 'collations.not_adopted');
      // The next check tries the rebuild again.
      this.#lastCheck = { role: 'primary', atMs: performance.now() };
      if (this.isClosed) this.problem = `it stays closed, because ${reasonOf(error)}`;
    }
    return false;
  }

  async #check(role: Role): Promise<Inventory> {
    const { context, socket, database, onInventory, trySettings } = this.#options;
    const [{ home }, { version }] = [context, database()];
    const read = async (): Promise<string> => systemSettingsText(await readSystemSettings(home, version));
    // Test new settings before they reach the standbys and the backups.
    if ((await read()) !== this.#systemSettings) await trySettings();
    const systemSettings = await read();
    await syncSystemSettings(home, version, socket, role === 'primary');
    const inventory = await inventoryOf(socket);
    const hasChanged = changedCollations(inventory).length > 0;
    const isNewRole = role !== this.#lastCheck?.role;
    this.#needsAdoption = role === 'primary' && (hasChanged || (await withSql(socket, hasOtherVersions)));
    if (isNewRole) this.#subscriptionsPaused = undefined;
    if (isNewRole || !hasChanged) this.problem = undefined;
    const isNew = !isDeepStrictEqual(inventory, this.#inventory);
    [this.#inventory, this.#systemSettings, this.#lastCheck] = [inventory, systemSettings, { role, atMs: performance.now() }];
    if (isNew) await onInventory(inventory);
    return inventory;
  }

  async #setPaused(arePaused: boolean): Promise<void> {
    if (arePaused === this.#subscriptionsPaused) return;
    this.#subscriptionsPaused = undefined;
    const { socket, context } = this.#options;
    if (!arePaused) await resumeSubscriptions(socket);
    const stopped = arePaused ? await pauseSubscriptions(socket) : [];
    if (this.isClosed && stopped.length > 0) {
      this.doubtfulSubscriptions = stopped;
      context.log.error({ subscriptions: stopped }, 'subscriptions.ran_before_rebuild');
    }
    this.#subscriptionsPaused = arePaused;
  }
}
