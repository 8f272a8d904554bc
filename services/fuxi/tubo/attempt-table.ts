/** Lists this node's running and ended attempts, so that their logs can be found. */
import { stat } from 'node:fs/promises';
import { join } from 'node:path';

export interface AttemptRow {
  runId: string;
  task: string;
  instance: number;
  attempt: number;
  state: 'running' | 'done' | 'failed' | 'killed';
  pid?: number;
  startedAtMs: number;
  owner: { user: string; quotaGroup: string | undefined };
}

export interface AttemptIndex {
  add(row: AttemptRow): void;
  /** The last row of each attempt. */
  read(runId: string): AttemptRow[];
}

/** Number of ended attempts that are kept in memory. */
const ENDED_MAX = 10_000;

export class AttemptTable {
  readonly #running = new Set<AttemptRow>();
  #ended: AttemptRow[] = [];
  readonly #index: AttemptIndex | undefined;

  constructor(index?: AttemptIndex) {
    this.#index = index;
  }

  begin(row: Omit<AttemptRow, 'state'>): AttemptRow {
    this.#load(row.runId);
    // This row remains the last one if the node dies.
    this.#index?.add({ ...row, state: 'killed' });
    const begun: AttemptRow = { ...row, state: 'running' };
    this.#running.add(begun);
    return begun;
  }

  end(row: AttemptRow, state: Exclude<AttemptRow['state'], 'running'>): void {
    this.#running.delete(row);
    row.state = state;
    delete row.pid;
    this.#index?.add(row);
    this.#ended.push(row);
    if (this.#ended.length > 2 * ENDED_MAX) this.#ended = this.#ended.slice(-ENDED_MAX);
  }

  ownerOf(runId: string): AttemptRow['owner'] | undefined {
    return this.#load(runId)?.owner;
  }

  /** Reads a run from the index, unless it is in memory. @returns one of its attempts */
  #load(runId: string): AttemptRow | undefined {
    const isOfRun = (row: AttemptRow): boolean => row.runId === runId;
    const known = this.#ended.findLast(isOfRun) ?? [...this.#running].find(isOfRun);
    if (known) return known;
    const stored = this.#index?.read(runId).slice(-ENDED_MAX) ?? [];
    if (stored.length > 0) this.#ended = [...this.#ended.slice(-ENDED_MAX), ...stored];
    return stored[0];
  }

  /** The attempts of one job run, oldest first. Without `runId`: all running attempts. */
  list(runId: string | undefined): AttemptRow[] {
    if (runId === undefined) return [...this.#running];
    this.#load(runId);
    return [...this.#ended, ...this.#running].filter((row) => row.runId === runId);
  }
}

export function logFile(logsDirectory: string, attempt: Pick<AttemptRow, 'runId' | 'task' | 'instance' | 'attempt'>): string {
  return join(logsDirectory, escapeFileName(attempt.runId), escapeFileName(attempt.task), `${attempt.instance}.${attempt.attempt}.log`);
}

export async function fileBytes(path: string): Promise<number> {
  return (await stat(path).catch(() => undefined))?.size ?? 0;
}

/** Escapes a name so that it is a single path segment. */
export function escapeFileName(name: string): string {
  return encodeURIComponent(name).replace(/^\./, '%2E');
}
