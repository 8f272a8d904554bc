import type { Socket } from 'node:net';
import { messageOf } from '../base/errors.ts';
import type { Health, HealthCheck } from './contract.ts';
import { type ServerState, TICKS, timelineOf } from './core/servers.ts';

const isUnreachable = (error: unknown): boolean => /^E(TIMEDOUT|(HOST|NET)(UNREACH|DOWN))$/.test((error as { code?: string }).code ?? '');

/** One server behind a balancer, with its connections and its health checks. */
export class Upstream implements ServerState {
  readonly host: string;
  readonly sockets = new Set<Socket>();
  health: Health | undefined;
  silentTicks = 0;
  readonly #check: HealthCheck;
  readonly #onChange: () => void;
  #running: AbortController | undefined;
  #ticksSinceCheck = 0;

  constructor(host: string, check: HealthCheck, onChange: () => void) {
    this.host = host;
    this.#check = check;
    this.#onChange = onChange;
  }

  tick(intervalTicks: number): void {
    this.#ticksSinceCheck++;
    if (this.#running || this.silentTicks > 0) this.silentTicks++;
    // TCP retransmits ever more rarely, so a new connection notices sooner that a network is back.
    if (this.#running && this.#ticksSinceCheck >= TICKS.replace) this.#abortCheck();
    if (this.#ticksSinceCheck >= intervalTicks) void this.check();
  }

  async check(): Promise<void> {
    if (this.#running) return;
    const { signal } = (this.#running = new AbortController());
    this.#ticksSinceCheck = 0;
    try {
      const health = await this.#check.run(signal);
      if (signal.aborted) return;
      // Patroni leaves the timeline out when Postgres is too busy to tell it.
      this.#setHealth(health.kind === 'up' ? { ...health, timeline: health.timeline ?? timelineOf(this) } : health);
    } catch (error) {
      if (signal.aborted) return;
      this.#check.close?.();
      this.noteFailure(error);
    }
    this.#running = undefined;
  }

  noteFailure(error: unknown): void {
    if (isUnreachable(error)) {
      this.silentTicks = Math.max(this.silentTicks, TICKS.suspect);
      this.#onChange();
    } else this.#setHealth({ kind: 'closed', reason: messageOf(error) });
  }

  /** Stops checking, and drops the results, which would be outdated at the next use. */
  forget(): void {
    this.#abortCheck();
    this.health = undefined;
    this.silentTicks = 0;
  }

  #setHealth(health: Health): void {
    this.health = health;
    this.silentTicks = 0;
    this.#onChange();
  }

  #abortCheck(): void {
    this.#running?.abort();
    this.#running = undefined;
    this.#check.close?.();
  }
}
