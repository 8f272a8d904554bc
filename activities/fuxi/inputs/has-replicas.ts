import { ignoreCodes } from '../../../services/base/errors.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';

/** Whether the file exists, and each of its chunks has a replica. */
export async function hasReplicas(pangu: PanguClient, path: string): Promise<boolean> {
  const chunks = await pangu.locate(path).catch(ignoreCodes('ENOENT'));
  return chunks?.every(({ nodes }) => nodes.length > 0) ?? false;
}
