/** Lists this node's running and ended attempts, so that their logs can be found. Only in memory: a restart of Tubo empties it, but keeps the logs. */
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

/** Number of ended attempts that are kept. */
const ENDED_MAX = 10_000;

export class AttemptTable {
  readonly #running = new Set<AttemptRow>();
  #ended: AttemptRow[] = [];

  begin(row: Omit<AttemptRow, 'state'>): AttemptRow {
    const begun: AttemptRow = { ...row, state: 'running' };
    this.#running.add(begun);
    return begun;
  }

  end(row: AttemptRow, state: Exclude<AttemptRow['state'], 'running'>): void {
    this.#running.delete(row);
    row.state = state;
    delete row.pid;
    this.#ended.push(row);
    if (this.#ended.length > 2 * ENDED_MAX) this.#ended = this.#ended.slice(-ENDED_MAX);
  }

  ownerOf(runId: string): AttemptRow['owner'] | undefined {
    const isOfRun = (row: AttemptRow): boolean => row.runId === runId;
    return (this.#ended.findLast(isOfRun) ?? [...this.#running].find(isOfRun))?.owner;
  }

  /** The attempts of one job run, oldest first. Without `runId`: all running attempts. */
  list(runId: string | undefined): AttemptRow[] {
    if (runId === undefined) return [...this.#running];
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
