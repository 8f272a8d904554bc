import { readFileSync } from 'node:fs';
import { z } from 'zod';
import { tryOr } from '../../services/base/errors.ts';
import { newId } from '../../services/base/ids.ts';
import type { ClusterLayout } from '../directory/layout.ts';
import { writePrivateFile } from '../directory/private-file.ts';

/**
 * `home.json` records the path of a cluster's directory in the directory itself. If the current path differs, the directory was moved. If a cluster
 * with the same id also exists at the recorded path, this directory is a copy, and becomes a separate cluster.
 */
const homeSchema = z.object({ id: z.string(), path: z.string() });

/** The directory that this one was copied from; undefined if it is not a copy. */
export function copiedFrom({ dir, homeFile }: ClusterLayout): string | undefined {
  const home = read(homeFile);
  if (!home || home.path === dir) return undefined;
  return read(homeFile.replace(dir, home.path))?.id === home.id ? home.path : undefined;
}

/** Records the current path. A copy gets a new id. */
export function recordClusterPath(layout: ClusterLayout): void {
  const id = copiedFrom(layout) !== undefined ? undefined : read(layout.homeFile)?.id;
  writePrivateFile(layout.homeFile, `${JSON.stringify({ id: id ?? newId('home'), path: layout.dir })}\n`);
}

function read(path: string): z.infer<typeof homeSchema> | undefined {
  return tryOr(() => homeSchema.parse(JSON.parse(readFileSync(path, 'utf8'))), undefined); // the file may not exist yet
}
