/**
 * Parses the records of Postgres's write-ahead log, as far as a restore needs them. The layout follows `xlog_internal.h`, `xlogrecord.h` and `xact.h`
 * of Postgres 15 to 18, little-endian: 8 KiB pages, each with a header, containing records that may continue on the next page.
 */
import { ArchiveError } from './contract.ts';

export const PAGE_BYTES = 8_192;

export type LogRecord =
  /** A transaction was committed, aborted or prepared. `atUs`: microseconds since 1970. */
  | { kind: 'transaction'; lsn: bigint; atUs: bigint }
  | { kind: 'backupEnd'; lsn: bigint; startLsn: bigint }
  /** The rest of the segment is empty. */
  | { kind: 'switch' };

const PAGE = { continues: 0x1, isLong: 0x2, headerBytes: 24, longHeaderBytes: 40 };
const RECORD_HEADER_BYTES = 24;
/** Bytes kept of each record: enough for the headers and the first fields of the kinds in `LogRecord`. */
const HEAD_BYTES = 64;
const RESOURCE_MANAGER = { log: 0, transaction: 1 };
const LOG = { switch: 0x40, backupEnd: 0x50 };
const PREPARE = 0x10;
/** Commit, prepare, abort, commit prepared, abort prepared. */
const TRANSACTION_ENDS = [0x00, PREPARE, 0x20, 0x30, 0x40];
/** Sizes of the headers that can precede the data of a record without block references, by their first byte. The data's own comes last. */
const HEADER_BYTES: Readonly<Record<number, number>> = { 252: 5, 253: 3, 254: 5, 255: 2 };
const DATA_HEADER_MIN = 254;
const POSTGRES_EPOCH_US = 946_684_800_000_000n;

export const formatLsn = (lsn: bigint): string => `${(lsn >> 32n).toString(16)}/${(lsn & 0xffff_ffffn).toString(16)}`.toUpperCase();

export function parseLsn(text: string): bigint {
  const [upper, lower] = text.split('/').map((digits) => BigInt(`0x${digits}`));
  return (upper! << 32n) + lower!;
}

export class RecordReader {
  /** The start of a record that continues on the next page. */
  #unfinished: { lsn: bigint; head: Buffer; missingBytes: number } | undefined;

  /** Parses the next page; pages must come in order. @returns the records that end on this page. Errors: Damaged. */
  read(page: Buffer): LogRecord[] {
    const [flags, address, restBytes] = [page.readUInt16LE(2), page.readBigUInt64LE(8), page.readUInt32LE(16)];
    const records: LogRecord[] = [];
    let at = flags & PAGE.isLong ? PAGE.longHeaderBytes : PAGE.headerBytes;
    const unfinished = this.#unfinished;
    this.#unfinished = undefined;
    // Without this flag, a crash truncated the unfinished record, which is then ignored.
    if (flags & PAGE.continues) {
      if (unfinished && unfinished.missingBytes !== restBytes) throw damaged(address);
      const missingBytes = restBytes - (PAGE_BYTES - at);
      const head = unfinished && Buffer.concat([unfinished.head, page.subarray(at, at + HEAD_BYTES - unfinished.head.length)]);
      if (unfinished && missingBytes > 0) this.#unfinished = { lsn: unfinished.lsn, head: head!, missingBytes };
      else if (unfinished) records.push(...decode(unfinished.lsn, head!));
      at += aligned(restBytes);
    }
    while (at < PAGE_BYTES && records.at(-1)?.kind !== 'switch') {
      const [lsn, bytes, head] = [address + BigInt(at), page.readUInt32LE(at), page.subarray(at, at + HEAD_BYTES)];
      if (bytes < RECORD_HEADER_BYTES) throw damaged(lsn);
      if (at + bytes > PAGE_BYTES) this.#unfinished = { lsn, head, missingBytes: at + bytes - PAGE_BYTES };
      else records.push(...decode(lsn, head));
      at += aligned(bytes);
    }
    return records;
  }
}

const aligned = (bytes: number): number => Math.ceil(bytes / 8) * 8;
const damaged = (lsn: bigint): ArchiveError => new ArchiveError('Damaged', `the log has no valid record at ${formatLsn(lsn)}`);

function decode(lsn: bigint, head: Buffer): LogRecord[] {
  const [info, manager] = [head[16]!, head[17]!];
  if (manager === RESOURCE_MANAGER.log && (info & 0xf0) === LOG.switch) return [{ kind: 'switch' }];
  if (manager === RESOURCE_MANAGER.log && (info & 0xf0) === LOG.backupEnd)
    return [{ kind: 'backupEnd', lsn, startLsn: dataOf(lsn, head).readBigUInt64LE(0) }];
  if (manager !== RESOURCE_MANAGER.transaction || !TRANSACTION_ENDS.includes(info & 0x70)) return [];
  return [{ kind: 'transaction', lsn, atUs: POSTGRES_EPOCH_US + dataOf(lsn, head).readBigInt64LE((info & 0x70) === PREPARE ? 16 : 0) }];
}

function dataOf(lsn: bigint, head: Buffer): Buffer {
  for (let at = RECORD_HEADER_BYTES; ; ) {
    const id = head[at]!;
    if (!(id in HEADER_BYTES)) throw damaged(lsn);
    at += HEADER_BYTES[id]!;
    if (id >= DATA_HEADER_MIN) return head.subarray(at);
  }
}
