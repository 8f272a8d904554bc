/** Clients that insert rows without a pause, and remember which were confirmed. They never cancel a statement: when one takes too long, they connect again. */
import { spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import pg from 'pg';

const PATIENCE_MS = 3_000;
const INSERT = 'insert into rows values ($1) returning substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8) as timeline';

/** Rows of all writers of this process have different numbers. */
let ids = 0;

/** `bypass`: the router's address, forwarded by the kernel. `listed`: that of `rds url --direct`. `instance`: the socket of one instance. */
export const WAYS = ['router', 'bypass', 'listed', 'instance'] as const;
type Way = (typeof WAYS)[number];

interface Confirmed {
  way: Way;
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

/** Whether Postgres sees the client's own port, and not that of a proxy. */
export async function isBypassed(client: pg.Client): Promise<boolean> {
  return (await client.query('select inet_client_port() as port')).rows[0].port === (client.connection.stream as Socket).localPort;
}

export class Writers {
  readonly confirmed: Confirmed[] = [];
  readonly #url: string;
  readonly #stopping = new AbortController();
  readonly #writing: Promise<void>[];
  /** When rows were confirmed, for each writer that uses a router's address. */
  readonly #routedMs: number[][] = [];

  /** `direct`: connections to single instances, past the router. They would find a second primary. The table `rows` must exist. */
  constructor(url: string, direct: readonly (() => pg.ClientConfig | undefined)[] = []) {
    this.#url = url;
    this.#writing = [this.#write(() => ({ connectionString: url }), 'router'), ...direct.map((config) => this.#write(config, 'instance'))];
  }

  /** Adds a writer that never gives up on a statement, so the router must end its connection to a former primary. */
  addBound(url: string): void {
    this.#writing.push(this.#write(() => ({ connectionString: url, query_timeout: 0 }), 'bypass'));
  }

  /** Adds psql with a URL that lists the instances. */
  addListed(urlOf: () => string | undefined): void {
    this.#writing.push(this.#writeWithPsql(urlOf));
  }

  hasBypassedSince(ms: number): boolean {
    return ['bypass', 'listed'].every((wanted) => this.confirmed.some(({ way, sentMs }) => way === wanted && sentMs > ms));
  }

  /** Whether a row that was sent through each router after this time is confirmed. */
  hasWrittenSince(ms: number): boolean {
    return this.#routedMs.every((times) => (times.at(-2) ?? 0) > ms);
  }

  /** The longest time since then in which a router's address confirmed nothing. */
  longestGapMs(sinceMs: number): number {
    const gaps = this.#routedMs.map((all) => {
      const times = [sinceMs, ...all.filter((ms) => ms > sinceMs), performance.now()];
      return times.reduce((longest, ms, i) => Math.max(longest, ms - (times[i - 1] ?? ms)), 0);
    });
    return Math.max(...gaps);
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

  async #writeWithPsql(urlOf: () => string | undefined): Promise<void> {
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      await delay(500);
      const url = urlOf();
      if (url === undefined) continue;
      const psql = spawn('psql', ['-XAtq', '-v', 'ON_ERROR_STOP=1', url], { stdio: ['pipe', 'pipe', 'ignore'], signal }).on(
        'error',
        () => {},
      );
      psql.stdin.on('error', () => {});
      const answers = createInterface(psql.stdout)[Symbol.asyncIterator]();
      // Longer than the URL's timeout for one instance.
      const patience = setTimeout(() => psql.kill('SIGKILL'), 3 * PATIENCE_MS);
      for (;;) {
        const [id, sentMs] = [++ids, performance.now()];
        psql.stdin.write(`${INSERT.replace('$1', `${id}`)};\n`);
        const { done, value: timeline } = await answers.next();
        if (done) break;
        this.confirmed.push({ way: 'listed', id, timeline, sentMs, confirmedMs: performance.now() });
        patience.refresh();
        await delay(30);
      }
      clearTimeout(patience);
    }
  }

  async #write(configOf: () => pg.ClientConfig | undefined, wanted: Way): Promise<void> {
    const isRouted = wanted !== 'instance';
    const times: number[] = [];
    if (isRouted) this.#routedMs.push(times);
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      const config = configOf();
      const client =
        config && new pg.Client({ connectionTimeoutMillis: PATIENCE_MS, query_timeout: PATIENCE_MS, ...config }).on('error', () => {});
      const end = (): unknown => client?.connection.stream.destroy();
      if (wanted === 'bypass') signal.addEventListener('abort', end);
      try {
        await client?.connect();
        const way = wanted === 'bypass' && !(await isBypassed(client!)) ? 'router' : wanted;
        while (client && !signal.aborted) {
          // A standby would only fill its log with errors.
          if (!isRouted && (await client.query('select pg_is_in_recovery() as is')).rows[0].is) {
            await delay(250);
            continue;
          }
          const [id, sentMs] = [++ids, performance.now()];
          const { rows } = await client.query(INSERT, [id]);
          this.confirmed.push({ way, id, timeline: rows[0].timeline, sentMs, confirmedMs: performance.now() });
          times.push(performance.now());
          if (way !== wanted) break;
          await delay(30);
        }
      } catch {
        // It connects again.
      }
      signal.removeEventListener('abort', end);
      end();
      await delay(isRouted ? 100 : 500);
    }
  }
}
