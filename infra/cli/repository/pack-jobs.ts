/** Writes the field `packed` of a request to plan or apply. */
import { brotliCompressSync, constants } from 'node:zlib';
import { type SentJobs, UNPACKED_BYTES_MAX } from '../../../activities/fuxi/repository/sent-jobs.ts';
import { formatBytes } from '../../../services/base/units.ts';
import { UsageError } from '../../terminal/action.ts';

/** What is left of a payload beside the other fields. */
const PACKED_LENGTH_MAX = 2_000_000;

/** Errors: UsageError. */
export function packJobs(sent: SentJobs): string {
  const json = Buffer.from(JSON.stringify(sent));
  const packed =
    json.length > UNPACKED_BYTES_MAX
      ? undefined
      : brotliCompressSync(json, { params: { [constants.BROTLI_PARAM_QUALITY]: 5 } }).toString('base64');
  if (packed && packed.length <= PACKED_LENGTH_MAX) return packed;
  throw new UsageError(
    `the documents, queries and file lists have ${formatBytes(json.length)}, which is too much for one request; divide them among several repositories`,
  );
}
