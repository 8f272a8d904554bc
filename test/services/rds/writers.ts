/** Clients that insert rows without a pause, and remember which were confirmed. They never cancel a statement: when one takes too long, they connect again. */
import { setTimeout as delay } from 'node:timers/promises';
import pg from 'pg';

const PATIENCE_MS = 3_000;
const INSERT = 'insert into rows values ($1) returning substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8) as timeline';

/** Rows of all writers of this process have different numbers. */
let ids = 0;

interface Confirmed {
  id: number;
  timeline: string;
  sentMs: number;
  confirmedMs: number;
}

export async function query(config: string | pg.ClientConfig, text: string, values?: unknown[]): Promise<pg.QueryResultRow[]> {
  const client = new pg.Client(config).on('error', () => {});
  await client.connect();
  return (await client.query(text, values).finally(() => client.end())).rows;
}

export class Writers {
  readonly confirmed: Confirmed[] = [];
  readonly #url: string;
  readonly #stopping = new AbortController();
  readonly #writing: Promise<void>[];
  /** When rows were confirmed through the database's address. */
  readonly #throughRouterMs: number[] = [];

  /** `direct`: connections to single instances, past the router. They would find a second primary. The table `rows` must exist. */
  constructor(url: string, direct: readonly (() => pg.ClientConfig | undefined)[] = []) {
    this.#url = url;
    this.#writing = [this.#write(() => ({ connectionString: url }), true), ...direct.map((config) => this.#write(config, false))];
  }

  /** Whether a row that was sent through the address after this time is confirmed. */
  hasWrittenSince(ms: number): boolean {
    return (this.#throughRouterMs.at(-2) ?? 0) > ms;
  }

  /** The longest time since then in which the address confirmed nothing. */
  longestGapMs(sinceMs: number): number {
    const times = [sinceMs, ...this.#throughRouterMs.filter((ms) => ms > sinceMs), performance.now()];
    return times.reduce((longest, ms, i) => Math.max(longest, ms - (times[i - 1] ?? ms)), 0);
  }

  /** Rows that were confirmed and are not in the database. */
  async lost(url = this.#url): Promise<number[]> {
    const confirmed = this.confirmed.map(({ id }) => id);
    const there = new Set((await query(url, 'select id from rows')).map(({ id }) => id));
    return confirmed.filter((id) => !there.has(id));
  }

  /** Rows that a primary has confirmed although they were sent after a later primary had confirmed one. */
  fromOldPrimaries(): number[] {
    const firstMs = new Map<string, number>();
    for (const { timeline, confirmedMs } of this.confirmed) if (!firstMs.has(timeline)) firstMs.set(timeline, confirmedMs);
    const isLate = ({ timeline, sentMs }: Confirmed): boolean => [...firstMs].some(([other, ms]) => other > timeline && ms < sentMs);
    return this.confirmed.filter(isLate).map(({ id }) => id);
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await Promise.all(this.#writing);
  }

  async #write(configOf: () => pg.ClientConfig | undefined, isRouted: boolean): Promise<void> {
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      const config = configOf();
      const client =
        config && new pg.Client({ ...config, connectionTimeoutMillis: PATIENCE_MS, query_timeout: PATIENCE_MS }).on('error', () => {});
      try {
        await client?.connect();
        while (client && !signal.aborted) {
          // A standby would only fill its log with errors.
          if (!isRouted && (await client.query('select pg_is_in_recovery() as is')).rows[0].is) {
            await delay(250);
            continue;
          }
          const [id, sentMs] = [++ids, performance.now()];
          const { rows } = await client.query(INSERT, [id]);
          this.confirmed.push({ id, timeline: rows[0].timeline, sentMs, confirmedMs: performance.now() });
          if (isRouted) this.#throughRouterMs.push(performance.now());
          await delay(30);
        }
      } catch {
        // It connects again.
      }
      client?.connection.stream.destroy();
      await delay(isRouted ? 100 : 500);
    }
  }
}
