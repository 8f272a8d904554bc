/** Brings what a mirror would copy from a container to the plan of a repository. It travels in payloads, so it is compressed. */

import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import type { AttemptReport } from '../batch-contract.ts';
import type { MirrorSession, MirrorSnapshot, TableChoice } from '../mirror-contract.ts';

/** Somebody waits for the plan. */
const LOCK_WAIT_MS = 5_000;
/** Half a payload. */
const PACKED_LENGTH_MAX = 1 << 20;
const UNPACKED_BYTES_MAX = 256 << 20;

/** It reads no row. */
export async function probeCatalogue(session: MirrorSession, choice: TableChoice): Promise<AttemptReport> {
  const snapshot = await session.begin(choice, LOCK_WAIT_MS);
  const tables = snapshot.tables.map((table) => ({
    ...table,
    comment: null,
    columns: table.columns.map((column) => ({ ...column, comment: undefined })),
  }));
  const json = JSON.stringify({ ...snapshot, tables });
  const catalogue = brotliCompressSync(json, { params: { [constants.BROTLI_PARAM_QUALITY]: 5 } }).toString('base64');
  return catalogue.length <= PACKED_LENGTH_MAX ? { catalogue } : { notes: ['it has too many columns for a plan'] };
}

export const unpackCatalogue = (packed: string): MirrorSnapshot =>
  JSON.parse(String(brotliDecompressSync(Buffer.from(packed, 'base64'), { maxOutputLength: UNPACKED_BYTES_MAX })));
