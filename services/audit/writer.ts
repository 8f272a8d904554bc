import { type Clock, systemClock } from '../base/clock.ts';
import { messageOf } from '../base/errors.ts';
import { newId } from '../base/ids.ts';
import type { Logger } from '../base/log.ts';
import { pause } from '../base/pause.ts';
import { type AuditLog, type AuditRecord, RECORDS_PER_CALL_MAX } from './contract.ts';
import { lossOf, type Subject } from './core/budget.ts';
import { BUFFERED_MAX, RecordBuffer } from './core/record-buffer.ts';
import { Journal } from './journal.ts';

const SEND_INTERVAL_MS = 1_000;
/** Short, because the store has usually stopped already when a whole cluster stops. */
const LAST_SEND_MS_MAX = 300;

export interface WriterOptions {
  /** Where unsent records are kept. */
  directory: string;
  send(records: AuditRecord[], signal: AbortSignal): Promise<unknown>;
  log: Logger;
  clock?: Clock;
}

export interface AuditWriter extends AuditLog {
  /** Tries to send the remaining records, and leaves the rest to the next process in this directory. */
  close(): Promise<void>;
}

/** Opens a process's audit log. While it has nothing to send, it has no timer and no file. */
export function openAuditWriter({ directory, send, log, clock = systemClock }: WriterOptions): AuditWriter {
  const id = newId();
  const buffer = new RecordBuffer(id);
  const journal = new Journal(directory, id, log);
  const closing = new AbortController();
  let sending: Promise<void> | undefined;
  let removeAdopted = (): void => {};

  const add = (subject: Subject): void => {
    const record = buffer.add(subject, clock.nowMs());
    if (record) journal.append(record);
  };

  const adopt = (): void => {
    const { records, remove } = journal.readOthers();
    for (const record of records) {
      if (record) buffer.adopt(record);
      else add(lossOf("a record was damaged on the server's disk"));
    }
    removeAdopted = remove;
  };

  const sendAll = async (signal: AbortSignal): Promise<void> => {
    for (let left = buffer.size; left > 0; left -= RECORDS_PER_CALL_MAX) {
      const records = buffer.unsent(RECORDS_PER_CALL_MAX);
      await send(records, signal);
      buffer.confirm(records);
    }
    removeAdopted();
  };

  const keepSending = async (): Promise<void> => {
    let isFailing = false;
    do {
      await pause(SEND_INTERVAL_MS, closing.signal, { clock, ref: false });
      if (closing.signal.aborted) return;
      try {
        await sendAll(closing.signal);
        // The process that this one has replaced may have stopped during the outage.
        if (isFailing) adopt();
        isFailing = false;
      } catch (error) {
        if (!isFailing) log.info({ error: messageOf(error) }, 'audit.delayed');
        isFailing = true;
      }
      if (buffer.size === 0 || journal.lines > buffer.size + BUFFERED_MAX) journal.replace(buffer.unsent());
    } while (buffer.size > 0);
    sending = undefined;
  };

  adopt();
  if (buffer.size > 0) sending = keepSending();
  return {
    record(entrance, { user = '', owner = '', key = '', address = '' }, { action, resource = '', refusal }) {
      add({
        entrance,
        user,
        owner,
        key,
        address,
        action,
        resource,
        outcome: refusal === undefined ? 'allowed' : 'refused',
        reason: refusal ?? '',
      });
      sending ??= keepSending();
    },
    async close() {
      closing.abort();
      await sending;
      await sendAll(AbortSignal.timeout(LAST_SEND_MS_MAX)).catch(() => {});
      journal.replace(buffer.unsent().filter((record) => record.id.startsWith(id)));
    },
  };
}
