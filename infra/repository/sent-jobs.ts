/** The field `packed` of a request to plan or apply. */

import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import { z } from 'zod';
import { refuse } from '../../activities/fuxi/failures.ts';
import { formatBytes } from '../../services/base/units.ts';
import { isObject } from '../../services/fuxi/core/document/query-files.ts';
import type { JsonObject } from '../../services/fuxi/core/schedule/job-dates.ts';
import { manifestSchema } from '../../services/fuxi/project-contract.ts';
import { UsageError } from '../terminal/action.ts';

/** What is left of a payload beside the other fields. */
const PACKED_LENGTH_MAX = 2_000_000;
const UNPACKED_BYTES_MAX = 64 << 20;

const sentJobsSchema = z.object({
  jobs: z.array(
    z.object({
      document: z.custom<JsonObject & { name: string }>((given) => isObject(given) && typeof given.name === 'string'),
      source: z.object({ directory: z.string(), file: z.string().optional() }),
      calendarUrl: z.string().optional(),
      /** For a pipeline that is applied: the release of its worker. */
      release: z.string().optional(),
    }),
  ),
  /** The files of each `programs`, since a plan uploads nothing. */
  uploads: z.record(z.string(), manifestSchema.shape.files),
  /** Some files could not be read, so a missing job need not be a removed one. */
  isIncomplete: z.boolean().optional(),
});
export type SentJobs = z.output<typeof sentJobsSchema>;
export type SentJob = SentJobs['jobs'][number];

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

/** Failure: InvalidJob. */
export function unpackJobs(packed: string): SentJobs {
  try {
    return sentJobsSchema.parse(
      JSON.parse(String(brotliDecompressSync(Buffer.from(packed, 'base64'), { maxOutputLength: UNPACKED_BYTES_MAX }))),
    );
  } catch (cause) {
    throw refuse('InvalidJob', '"packed" is not what this version of the command "feitian" writes', { cause });
  }
}
