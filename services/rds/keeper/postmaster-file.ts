import { readFile } from 'node:fs/promises';

/** What a Postgres says about itself in its data directory: `starting`, `ready`, `standby` or `stopping`. After a crash the file is still there. */
export async function stateOf(dataDir: string): Promise<{ pid: number; state: string | undefined } | undefined> {
  const lines = (await readFile(`${dataDir}/postmaster.pid`, 'utf8').catch(() => undefined))?.split('\n');
  return lines && { pid: Number(lines[0]), state: lines[7]?.trim() };
}
