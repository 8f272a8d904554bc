/**
 * The temporary Postgres servers in which this frontend (OTS server) replays the WAL archive, one per table restore (`task` is its id). A replay
 * takes much longer than a workflow step, so it runs in the background. It is closed when its task ends, or when no step has used it for a while.
 */
import { sql } from 'drizzle-orm';
import type { OpenDatabase, Queryable } from '../../base/database.ts';
import { messageOf } from '../../base/errors.ts';
import { newId } from '../../base/ids.ts';
import type { Logger } from '../../base/log.ts';
import { pause } from '../../base/pause.ts';
import type { OtsHost } from '../host.ts';
import { pinnedSpanOf, type RestorePoint, type TableArchive } from './archive.ts';

const POLL_MS = 1_000;
/** A restore that is paused for longer frees its disk space, and has to replay again. */
const UNUSED_MS_MAX = 10 * 60_000;

interface Replay {
  readonly opened: Promise<OpenDatabase>;
  readonly closing: AbortController;
  usedAtMs: number;
  closed?: Promise<void>;
}

export interface ReplayRequest {
  readonly restorePoint: RestorePoint;
  archive(): Promise<TableArchive>;
  isOver(): Promise<boolean>;
}

export class Replays {
  readonly frontendId: string = newId('front');
  readonly #host: Pick<OtsHost, 'openReplay'>;
  readonly #log: Logger;
  readonly #byTask = new Map<string, Replay>();

  constructor(host: Pick<OtsHost, 'openReplay'>, log: Logger) {
    this.#host = host;
    this.#log = log;
  }

  /** Starts a task's replay if necessary. @returns the database as of the restore point. Errors: those of `OtsHost.openReplay`. */
  async of(task: string, request: ReplayRequest): Promise<Queryable> {
    const replay = this.#byTask.get(task) ?? this.#begin(task, request);
    replay.usedAtMs = performance.now();
    return (await replay.opened).db;
  }

  /** Resolves when the task's server has stopped and its files are deleted. */
  async drop(task: string): Promise<void> {
    const replay = this.#byTask.get(task);
    if (!replay) return;
    replay.closing.abort(new Error('the replay was stopped'));
    await (replay.closed ??= replay.opened
      .then(
        ({ close }) => close(),
        () => {},
      )
      .catch((error) => this.#log.warn({ task, error: messageOf(error) }, 'ots.replay_not_removed'))
      .finally(() => this.#byTask.delete(task)));
  }

  /** Call this after an error. If the replay has failed or its Postgres has died, the next step starts a new one. */
  async dropIfBroken(task: string): Promise<void> {
    await this.#byTask
      .get(task)
      ?.opened.then(({ db }) => db.execute(sql`select 1`))
      .catch(() => this.drop(task));
  }

  async close(): Promise<void> {
    await Promise.all([...this.#byTask.keys()].map((task) => this.drop(task)));
  }

  #begin(task: string, request: ReplayRequest): Replay {
    const closing = new AbortController();
    const replay = { opened: this.#open(request, closing.signal), closing, usedAtMs: performance.now() };
    this.#byTask.set(task, replay);
    void this.#watch(task, replay, request);
    return replay;
  }

  async #open({ restorePoint, ...request }: ReplayRequest, signal: AbortSignal): Promise<OpenDatabase> {
    const archive = await request.archive();
    const { username, pathname } = new URL(archive.adminUrl);
    const login = { user: decodeURIComponent(username), database: decodeURIComponent(pathname.slice(1)) };
    const span = await pinnedSpanOf(archive, restorePoint);
    return this.#host.openReplay({
      store: archive.store,
      span,
      targetTime: restorePoint.isLatest ? 'latest' : restorePoint.ms,
      ...login,
      signal,
    });
  }

  async #watch(task: string, replay: Replay, { isOver }: ReplayRequest): Promise<void> {
    const { signal } = replay.closing;
    while (!signal.aborted) {
      await pause(POLL_MS, signal);
      const isUnused = performance.now() - replay.usedAtMs > UNUSED_MS_MAX;
      if (!signal.aborted && (isUnused || (await isOver().catch(() => false))) && !signal.aborted) await this.drop(task);
    }
  }
}
