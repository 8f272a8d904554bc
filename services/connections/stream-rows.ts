/** Streams a database's rows into DuckDB through a named pipe, so that they are neither held in memory nor stored twice. */
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { constants, openSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { Socket } from 'node:net';
import { join } from 'node:path';
import type { Writable } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { formatBytes } from '../base/units.ts';
import { ConnectionError } from './contract.ts';
import { counterName, headerLine, type IncomingColumn, rowsQuery } from './core/incoming-columns.ts';
import { refusedValueOf } from './core/refused-value.ts';
import type { Workspace } from './database-contract.ts';

/** The share of DuckDB's memory for one buffer of its reader, which must hold a whole row. */
const BUFFER_SHARE = 1 / 16;
/** Lets the server go on while DuckDB converts a buffer. */
const READ_AHEAD_BYTES = 8 << 20;
/** Keeps the longest row clear of DuckDB's own limit. */
const SPARE_BYTES = 4_096;
const READER_POLL_MS = 2;
const NEWLINE = 0x0a;

/** Takes the next bytes of the rows, and pauses `source` while DuckDB is behind. Only the first row of a block may be long. */
export type WriteRows = (block: Buffer, source: { pause(): unknown; resume(): unknown }) => void;

/**
 * @param send writes all rows. If `use` fails, it is left running until its session closes.
 * @returns how many invalid values have become null, for each column that has any
 */
export async function streamRows(
  columns: readonly IncomingColumn[],
  { connection, directory }: Workspace,
  send: (write: WriteRows) => Promise<void>,
  use: (query: string) => Promise<unknown>,
): Promise<Record<string, number>> {
  const counters = columns.flatMap(({ name, nullsInvalid }, i) => (nullsInvalid ? { name, sequence: counterName(i) } : []));
  for (const { sequence } of counters) await connection.run(`create or replace temp sequence ${sequence}`);
  const memory = await connection.runAndReadAll("select parse_formatted_bytes(current_setting('memory_limit'))");
  const rowBytesMax = Math.floor(Number(memory.value(0, 0)) * BUFFER_SHARE);
  const path = join(directory, `rows-${randomUUID()}.pipe`);
  await promisify(execFile)('mkfifo', ['-m', '600', path]);
  const used = new AbortController();
  let sendFailure: unknown;
  let isSent = false;

  const feed = async (): Promise<void> => {
    const pipe = await openWhenRead(path, used.signal);
    try {
      // A second run of the query then fails, and doesn't wait forever.
      await rm(path);
      pipe.write(headerLine(columns));
      await new Promise((resolve, reject) => send(createWriter(pipe, rowBytesMax, reject)).then(resolve, reject));
      await new Promise((resolve) => pipe.write('', resolve));
      isSent = !pipe.destroyed;
    } finally {
      pipe.destroy();
    }
  };
  feed().catch((error) => {
    sendFailure = error;
  });
  try {
    await use(rowsQuery(columns, path, rowBytesMax + SPARE_BYTES));
    // To DuckDB, a broken connection looks like the end of the rows.
    if (!isSent) throw new Error('the query has not read all rows of the database');
  } catch (error) {
    throw sendFailure ?? refusedValueOf(error) ?? error;
  } finally {
    used.abort();
    await rm(path, { force: true });
  }
  const counts: [string, number][] = [];
  for (const { name, sequence } of counters)
    counts.push([name, Number((await connection.runAndReadAll(`select nextval('${sequence}') - 1`)).value(0, 0))]);
  return Object.fromEntries(counts.filter(([, count]) => count > 0));
}

function createWriter(pipe: Writable, rowBytesMax: number, fail: (error: Error) => void): WriteRows {
  let unfinishedBytes = 0;
  return (block, source) => {
    const firstEnd = block.indexOf(NEWLINE);
    const rowBytes = unfinishedBytes + (firstEnd < 0 ? block.length : firstEnd);
    unfinishedBytes = firstEnd < 0 ? rowBytes : block.length - 1 - block.lastIndexOf(NEWLINE);
    if (rowBytes > rowBytesMax) {
      fail(new ConnectionError('Refused', `a row is longer than ${formatBytes(rowBytesMax)} as text; give the task more memory`));
      pipe.destroy();
    }
    const isFull = pipe.destroyed || pipe.writableLength + block.length > READ_AHEAD_BYTES;
    if (isFull) source.pause();
    pipe.write(block, (error) => isFull && !error && source.resume());
  };
}

/** Polls, because a blocking open can't be cancelled if the query is never run. */
async function openWhenRead(path: string, signal: AbortSignal): Promise<Socket> {
  for (;;) {
    await delay(READER_POLL_MS, undefined, { signal });
    try {
      return new Socket({ fd: openSync(path, constants.O_WRONLY | constants.O_NONBLOCK), readable: false, signal }).on('error', () => {});
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENXIO') throw error;
    }
  }
}
