/** A file for each job run that lists all its attempts on this node, also after a restart. Like the logs, it is not synced. */
import { appendFileSync, closeSync, createReadStream, existsSync, openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { tryOr } from '../../base/errors.ts';
import { type AttemptIndex, type AttemptRow, escapeFileName } from './attempt-table.ts';

/** Dozens of rows, in case a crash has cut off the first. */
const HEAD_BYTES = 16_384;

const parse = (lines: string[]): AttemptRow[] => lines.flatMap((line) => tryOr(() => JSON.parse(line), []));

export function attemptIndexIn(directory: string): AttemptIndex {
  const fileOf = (runId: string): string => join(directory, escapeFileName(runId));
  return {
    // A full disk must not fail the attempt here. The leading newline ends a line that a crash has cut off.
    add: (row) => tryOr(() => appendFileSync(fileOf(row.runId), `\n${JSON.stringify(row)}`, { mode: 0o600 }), undefined),
    first: (runId) => parse(tryOr(() => readHead(fileOf(runId)), '').split('\n'))[0],
    async *read(runId) {
      if (!existsSync(fileOf(runId))) return;
      let rest = '';
      for await (const chunk of createReadStream(fileOf(runId), 'utf8')) {
        const lines = `${rest}${chunk}`.split('\n');
        rest = lines.pop()!;
        yield parse(lines);
      }
      yield parse([rest]);
    },
  };
}

function readHead(file: string): string {
  const [descriptor, head] = [openSync(file, 'r'), Buffer.alloc(HEAD_BYTES)];
  try {
    return head.toString('utf8', 0, readSync(descriptor, head));
  } finally {
    closeSync(descriptor);
  }
}
