/**
 * Where a point-in-time recovery must stop. Given a timestamp, Postgres replays everything up to the first commit after it. That includes work which
 * no rollback undoes: `drop database` deletes the files before it commits. So the target is the LSN of the last commit before the timestamp.
 */
import type { BackupStore } from '../backup/contract.ts';
import { FeitianError, messageOf } from '../base/errors.ts';
import { ArchiveError } from './contract.ts';
import { formatLsn, type LogRecord, PAGE_BYTES, parseLsn, RecordReader } from './log-records.ts';
import type { LogFile, Span } from './spans.ts';
import { openLogFile } from './stored-series.ts';

export interface RecoveryTarget {
  /** LSN of the last record to replay. */
  lsn: string;
  /** When that transaction ended. Absent if no transaction ended after the base backup: the record is then the backup's end. */
  atMs?: number;
}

/** `span`: a base backup with the WAL that follows it. `label`: that backup's `backup_label` file. Errors: Damaged, RecoveryFailed. */
export async function findRecoveryTarget(store: BackupStore, span: Span, label: string, targetMs: number): Promise<RecoveryTarget> {
  const startLsn = parseLsn(/^START WAL LOCATION: (\S+)/m.exec(label)![1]!);
  const targetUs = BigInt(Math.floor(targetMs)) * 1_000n;
  const reader = new RecordReader();
  let target: RecoveryTarget | undefined;
  for (const segment of span.segments)
    for await (const record of recordsOf(store, segment, reader)) {
      if (record.kind === 'backupEnd' && record.startLsn === startLsn) target = { lsn: formatLsn(record.lsn) };
      if (record.kind !== 'transaction' || target === undefined) continue;
      if (record.atUs > targetUs) return target;
      target = { lsn: formatLsn(record.lsn), atMs: Number(record.atUs) / 1_000 };
    }
  if (target === undefined) throw new ArchiveError('Damaged', `the log lacks the end of the base backup ${span.base.id}`);
  return target;
}

async function* recordsOf(store: BackupStore, segment: LogFile, reader: RecordReader): AsyncGenerator<LogRecord> {
  let rest: Buffer = Buffer.alloc(0);
  try {
    for await (const chunk of openLogFile(store, segment))
      for (rest = Buffer.concat([rest, chunk]); rest.length >= PAGE_BYTES; rest = rest.subarray(PAGE_BYTES))
        for (const record of reader.read(rest.subarray(0, PAGE_BYTES))) {
          if (record.kind === 'switch') return;
          yield record;
        }
  } catch (cause) {
    const why = cause instanceof FeitianError ? cause.reason : messageOf(cause);
    throw new ArchiveError('RecoveryFailed', `the log file ${segment.name} cannot be read: ${why}`, { cause });
  }
}
