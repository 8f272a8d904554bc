/** Compresses the payloads of activities that Temporal would refuse, such as the plan of 1,000 tasks. All others stay readable in the Web UI. */

import { gunzipSync, gzipSync } from 'node:zlib';
import type { Payload, PayloadCodec } from '@temporalio/common';

/** Just below Temporal's limit of 2 MiB, which includes the metadata. */
const PLAIN_BYTES_MAX = 2_090_000;
const [PLAIN, GZIP] = [Buffer.from('json/plain'), Buffer.from('json/gzip')];

const hasEncoding = ({ metadata }: Payload, encoding: Buffer): boolean => !!metadata?.encoding && encoding.equals(metadata.encoding);

const pack = (payload: Payload): Payload =>
  hasEncoding(payload, PLAIN) && payload.data!.length > PLAIN_BYTES_MAX
    ? { metadata: { encoding: GZIP }, data: gzipSync(payload.data!) }
    : payload;

const unpack = (payload: Payload): Payload =>
  hasEncoding(payload, GZIP) ? { metadata: { encoding: PLAIN }, data: gunzipSync(payload.data!) } : payload;

/** A workflow's own input is never unpacked, because the gate could not have checked it. */
export const LARGE_PAYLOADS: PayloadCodec = {
  encode: async (payloads, context) => (context?.type === 'activity' ? payloads.map(pack) : payloads),
  decode: async (payloads, context) => (context?.type === 'activity' ? payloads.map(unpack) : payloads),
};
