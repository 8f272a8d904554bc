import { ignoreCodes } from '../../base/errors.ts';
import type { NuwaClient } from '../../nuwa/contract.ts';

/** Writes a router's report to a Nuwa node as JSON, with a TTL, so that a dead router leaves nothing behind. */
export async function writeReport(
  nuwa: Pick<NuwaClient, 'set' | 'create'>,
  path: string,
  report: unknown,
  reportTtlMs: number,
): Promise<void> {
  const value = Buffer.from(JSON.stringify(report));
  const exists = await nuwa.set(path, value).then(() => true, ignoreCodes('NoNode'));
  if (!exists) await nuwa.create(path, value, { parents: true, ttlMs: reportTtlMs });
}
