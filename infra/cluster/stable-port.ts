import { readFileSync } from 'node:fs';
import { z } from 'zod';
import { tryOr } from '../../services/base/errors.ts';
import { writePrivateFile } from '../directory/private-file.ts';
import { reusePort, wantedOrFreePort } from '../setup/ports.ts';
import type { ClusterShape } from './options.ts';

const portsSchema = z.partialRecord(z.string(), z.number().int());

/**
 * Chooses the port of a local cluster's server, and remembers it in `file`. Unless `ports` requests one, the previous port is reused if it is free,
 * so that bookmarks stay valid and clients keep running through an upgrade. `displayName` names the server in errors.
 */
export async function stablePort(file: string, ports: ClusterShape['ports'], server: string, displayName: string): Promise<number> {
  const last = readPorts(file)[server];
  const wanted = ports[server];
  const isReused = wanted === undefined && last !== undefined && (await reusePort(last));
  const port = isReused ? last : await wantedOrFreePort(wanted, displayName);
  // Read again, because other servers start at the same time.
  writePrivateFile(file, `${JSON.stringify({ ...readPorts(file), [server]: port }, undefined, 2)}\n`);
  return port;
}

export function readPorts(file: string): Record<string, number | undefined> {
  return tryOr(() => portsSchema.parse(JSON.parse(readFileSync(file, 'utf8'))), {}); // at the first start, or after an edit, any port will do
}
