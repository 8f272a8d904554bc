/** One run of Patroni and its Postgres. Keeps their configuration in step with the control hosts, and reports when one of them exits or hangs. */
import { setTimeout as delay } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { systemClock } from '../../services/base/clock.ts';
import { messageOf } from '../../services/base/errors.ts';
import type { Logger } from '../../services/base/log.ts';
import { type LoopOptions, startLoop } from '../../services/base/loop.ts';
import { PORTS } from '../../services/hosts/contract.ts';
import type { NuwaClient } from '../../services/nuwa/contract.ts';
import type { PatroniStatus } from '../../services/postgres/core/group.ts';
import { replicationFor } from '../../services/postgres/core/replication.ts';
import type { LogEvent } from '../../services/rds/core/log-reader.ts';
import type { Child, ChildContext } from '../../services/rds/keeper/child.ts';
import { type PostgresSocket, withSql } from '../../services/rds/keeper/connect.ts';
import { probeDisk } from '../../services/rds/keeper/disk.ts';
import { writePrivateFile } from '../../services/rds/keeper/home.ts';
import { killPostgres } from '../../services/rds/keeper/kill-postgres.ts';
import { createLivenessCheck, PATRONI_FILE, releaseLeaderLock, spawnPatroni } from '../../services/rds/keeper/patroni-process.ts';
import { watchActivity } from '../../services/rds/keeper/postgres-activity.ts';
import { readPostmasterState } from '../../services/rds/keeper/postmaster-file.ts';
import { installCertificate } from '../../services/rds/keeper/tls.ts';
import { Watchdog } from '../../services/rds/keeper/watchdog.ts';
import type { Host } from '../directory/host-file.ts';
import { askPatroni, callPatroni, readPatroniNode, readPostgresGroup, SCOPE } from './group.ts';
import { POSTGRES_VERSION } from './on-host.ts';
import { type InstanceSample, takeSample } from './sample.ts';
import { patroniFile, sharedSettings } from './settings.ts';

const POLL_MS = { serving: 3_000, waiting: 1_000 };
/** The steps of a stop. Together they fit into the 30 s that the process gets. */
const STOP_MS_MAX = { switchover: 15_000, shutdown: 10_000, lock: 2_000 };
/** A standby that keeps failing to start for this long is cloned again. */
const FAILING_MS_MAX = 60_000;

export interface InstanceContext extends ChildContext {
  /** Reads `host.json`, which the agent keeps current. */
  host(): Host;
  bin: string;
  patroni: { python: string; packages: string };
  nuwa: NuwaClient;
  log: Logger;
}

export class Instance {
  /** Undefined while Postgres accepts no connections. */
  sample: InstanceSample | undefined;
  readonly #context: InstanceContext;
  readonly #self: Pick<Host, 'member' | 'layout'>;
  readonly #socket: PostgresSocket;
  readonly #watchdog: Watchdog;
  readonly #stopping = new AbortController();
  readonly #assertAlive = createLivenessCheck((method, path) => callPatroni(this.#self, method, path));
  #patroni: Child | undefined;
  #status: PatroniStatus | undefined;
  #loaded = { file: '', certificate: '' };
  #isAlone = true;
  #lacksWal = false;
  #failingSinceMs: number | undefined;

  constructor(context: InstanceContext) {
    const { home } = context;
    this.#context = context;
    this.#self = context.host();
    this.#socket = { sockets: home.sockets, port: PORTS.postgres };
    this.#watchdog = new Watchdog({
      isAlone: () => this.#isAlone,
      isBusy: watchActivity(home),
      claimsReady: async () => /^(ready|standby)$/.test((await readPostmasterState(home.at(POSTGRES_VERSION)))?.state ?? ''),
    });
  }

  get isPrimary(): boolean {
    return this.sample !== undefined && this.#status?.isPrimary === true;
  }

  get isServing(): boolean {
    return this.isPrimary || this.sample?.isStreaming === true;
  }

  /** Runs until something fails, and kills the instance then. @returns why; undefined after `stop` */
  async run(): Promise<string | undefined> {
    const { home, output, patroni, log } = this.#context;
    const { signal } = this.#stopping;
    const onEvent = (event: LogEvent): void => {
      this.#lacksWal ||= event === 'logIsGone';
    };
    this.#loaded = await this.#wantedFiles();
    const child = await spawnPatroni({ home, output: { ...output, onEvent } }, patroni, this.#loaded.file);
    this.#patroni = child;
    const every = (name: string, round: LoopOptions['round']): void =>
      void startLoop({ name: `postgres.${name}`, intervalMs: POLL_MS.serving, firstMs: 0, signal, clock: systemClock, log, round });
    every('poll', () => this.#poll());
    every('reload', () => this.#reload());
    every('replication', (): Promise<void> => (this.isPrimary ? this.#steerGroup() : this.#maybeCloneAgain()));
    every('slots', () => this.#dropLostSlots());
    every('probe', (): Promise<void> => probeDisk(home).then(() => this.#watchdog.heartbeat('the disk')));
    const why = await Promise.race([
      child.ended.then(() => child.failure('Patroni has ended').reason),
      home.lost.then(() => 'the guard of Postgres was killed'),
      this.#watchdog.untilFailed(signal),
    ]);
    if (signal.aborted) return undefined;
    this.#stopping.abort();
    await this.#kill();
    return why;
  }

  /** A primary hands over to a standby first. */
  async stop(): Promise<void> {
    if (this.#stopping.signal.aborted) return;
    this.#stopping.abort();
    if (this.isPrimary && !this.#isAlone)
      await callPatroni(this.#self, 'POST', '/switchover', { leader: this.#self.member.name }, STOP_MS_MAX.switchover).catch((error) =>
        this.#context.log.warn({ error: messageOf(error) }, 'postgres.not_switched_over'),
      );
    this.#patroni?.signal('SIGTERM');
    await Promise.race([this.#patroni?.ended, delay(STOP_MS_MAX.shutdown, undefined, { ref: false })]);
    await this.#kill();
  }

  async #kill(): Promise<void> {
    const { home, nuwa } = this.#context;
    this.#patroni?.signal('SIGKILL');
    killPostgres(home);
    this.sample = undefined;
    // If Nuwa is unavailable, the lock expires by itself.
    const released = releaseLeaderLock(nuwa, SCOPE, this.#self.member.name).catch(() => {});
    await Promise.race([released, delay(STOP_MS_MAX.lock, undefined, { ref: false })]);
  }

  async #poll(): Promise<number> {
    const { member, layout } = this.#self;
    [this.sample, this.#status] = await Promise.all([
      this.#watchdog.watch(withSql(this.#socket, takeSample)),
      askPatroni(member.address, layout.caFile),
      this.#assertAlive().then(
        () => this.#watchdog.heartbeat('Patroni'),
        () => {},
      ),
    ]);
    // Killing a slow instance helps only if a standby then takes over from it.
    if (this.sample) this.#isAlone = this.sample.standbys.length === 0;
    if (this.sample || this.#status?.state === 'creating replica') this.#failingSinceMs = undefined;
    return POLL_MS[this.isServing ? 'serving' : 'waiting'];
  }

  async #wantedFiles(): Promise<{ file: string; certificate: string }> {
    const { home, host, bin } = this.#context;
    const { certificates, caFile } = this.#self.layout;
    const tls = { files: { certificateFile: certificates.postgres, keyFile: certificates.postgres }, caFile };
    return { file: patroniFile(host(), home, bin), certificate: await installCertificate({ home, tls }, this.#loaded.certificate) };
  }

  /** Loads a renewed certificate, and the ZooKeeper addresses of new control hosts. */
  async #reload(): Promise<void> {
    const wanted = await this.#wantedFiles();
    // SIGHUP would end a Patroni that is still starting.
    if (isDeepStrictEqual(wanted, this.#loaded) || !(this.#status || this.sample)) return;
    await writePrivateFile(this.#context.home, PATRONI_FILE, wanted.file);
    // Patroni passes the signal on to Postgres.
    this.#patroni!.signal('SIGHUP');
    this.#loaded = wanted;
  }

  async #steerGroup(): Promise<void> {
    const { nuwa, host, log } = this.#context;
    const streaming = this.sample!.standbys.length;
    const current = JSON.parse((await readPatroniNode(nuwa, 'config')) || '{}');
    const replication = replicationFor(host().control.length, streaming, current.synchronous_mode_strict === true);
    if (isDeepStrictEqual(current, sharedSettings(replication))) return;
    await callPatroni(this.#self, 'PUT', '/config', sharedSettings(replication));
    log.info(replication, 'postgres.replication_changed');
  }

  /** A slot whose WAL is gone can never be used again, not even by a new clone. Patroni creates another if the host is still a member. */
  async #dropLostSlots(): Promise<void> {
    if (!this.sample?.hasLostSlots) return;
    await withSql(
      this.#socket,
      (sql) => sql`select pg_drop_replication_slot(slot_name) from pg_replication_slots where wal_status = 'lost' and not active`,
    );
  }

  /** Replaces the data of a standby that cannot catch up or cannot start. */
  async #maybeCloneAgain(): Promise<void> {
    const { nuwa, host, log } = this.#context;
    const hasFailed = this.#status?.state === 'start failed';
    if (hasFailed) this.#failingSinceMs ??= performance.now();
    const isBroken = this.#lacksWal || (hasFailed && performance.now() - this.#failingSinceMs! > FAILING_MS_MAX);
    this.#lacksWal = false;
    if (!isBroken || this.isServing) return;
    // Until there is a primary, this standby may have the only copy of the last commits.
    const { primary } = await readPostgresGroup(host(), nuwa);
    if (primary === undefined || primary === this.#self.member.name) return;
    log.warn({ primary }, 'postgres.cloning_again');
    await callPatroni(this.#self, 'POST', '/reinitialize', { force: true });
  }
}
