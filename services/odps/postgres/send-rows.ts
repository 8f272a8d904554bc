import type { Answer } from './answer.ts';
import type { Formats } from './client-messages.ts';
import { copyWriter } from './copy-rows.ts';
import type { Outbox } from './outbox.ts';
import { writeValue } from './result-values.ts';
import { formatOf, writeComplete, writeCopyDone, writeCopyStart, writeMessage, writeSuspended } from './server-messages.ts';

const BATCH_ROWS = 2_048;

/** Sends at most `rowsMax` rows of a result (`answer`) to a Postgres client. Format 1 is binary. @returns false if rows may remain */
export async function sendRows(outbox: Outbox, answer: Answer, formats: Formats, rowsMax: number): Promise<boolean> {
  const { columns, rows } = answer;
  const writers = columns.map(({ text, binary }, i) =>
    formatOf(formats, i) === 1 ? binary : (value: Parameters<typeof text>[0]) => outbox.text(text(value)),
  );
  let sent = 0;
  while (sent < rowsMax) {
    const batch = await rows.next(Math.min(BATCH_ROWS, rowsMax - sent));
    if (!batch) {
      writeComplete(outbox, answer.tag(sent));
      return true;
    }
    for (const row of batch) {
      sent++;
      // The engine reports the count of changed rows as a row, which clients must not get.
      if (columns.length === 0) continue;
      writeMessage(outbox, 'D', () => {
        outbox.int16(row.length);
        for (let i = 0; i < row.length; i++) writeValue(outbox, row[i]!, writers[i]!);
      });
      await outbox.flushIfLong();
    }
  }
  writeSuspended(outbox);
  return false;
}

export async function sendCopy(outbox: Outbox, { columns, rows, tag, copy }: Answer): Promise<void> {
  const writer = copyWriter(columns, copy!);
  writeCopyStart(outbox, 'out', columns.length, copy!.format === 'binary');
  writer.begin(outbox);
  let sent = 0;
  for (let batch = await rows.next(BATCH_ROWS); batch; batch = await rows.next(BATCH_ROWS)) {
    for (const row of batch) {
      sent++;
      writer.row(outbox, row);
      await outbox.flushIfLong();
    }
  }
  writer.end(outbox);
  writeCopyDone(outbox);
  writeComplete(outbox, tag(sent));
}
