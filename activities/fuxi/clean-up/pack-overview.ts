/** The last activity of a job returns its overview, so clients find it at the end of the history. */

import { gunzipSync, gzipSync } from 'node:zlib';
import type { JobOverview } from '../../../services/fuxi/progress-contract.ts';

export interface PackedOverview {
  packedOverview: string;
}

export const packOverview = async (overview: JobOverview): Promise<PackedOverview> => ({
  packedOverview: gzipSync(JSON.stringify(overview)).toString('base64'),
});

export const unpackOverview = ({ packedOverview }: PackedOverview): JobOverview =>
  JSON.parse(String(gunzipSync(Buffer.from(packedOverview, 'base64'))));
