import { readFile } from 'node:fs/promises';
import { z } from 'zod';
import { writePrivateFile } from '../directory/private-file.ts';

const nodesSchema = z.array(z.object({ id: z.string(), rack: z.string() })).min(1);
export type ClusterNodes = z.infer<typeof nodesSchema>;

export function writeNodes(path: string, nodes: ClusterNodes): void {
  writePrivateFile(path, `${JSON.stringify(nodes, undefined, 2)}\n`);
}

/** Reads `nodes.json`, the list of a local cluster's nodes. Undefined if the cluster was never started. */
export async function readNodes(path: string): Promise<ClusterNodes | undefined> {
  const text = await readFile(path, 'utf8').catch(() => undefined);
  return text === undefined ? undefined : nodesSchema.parse(JSON.parse(text));
}
