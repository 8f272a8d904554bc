/** A file for each job run that lists its attempts on this node, so that their logs are found after a restart. Like the logs, it is not synced. */
import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { tryOr } from '../../base/errors.ts';
import { type AttemptIndex, type AttemptRow, escapeFileName } from './attempt-table.ts';

export function attemptIndexIn(directory: string): AttemptIndex {
  const fileOf = (runId: string): string => join(directory, escapeFileName(runId));
  return {
    // A full disk must not fail the attempt here. The leading newline ends a line that a crash has cut off.
    add: (row) => tryOr(() => appendFileSync(fileOf(row.runId), `\n${JSON.stringify(row)}`, { mode: 0o600 }), undefined),
    read(runId) {
      const lines = tryOr(() => readFileSync(fileOf(runId), 'utf8'), '').split('\n');
      const rows = lines.flatMap((line): AttemptRow[] => tryOr(() => [JSON.parse(line)], []));
      return [...new Map(rows.map((row) => [`${row.task} ${row.instance} ${row.attempt}`, row])).values()];
    },
  };
}
