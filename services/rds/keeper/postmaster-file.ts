import { readFile } from 'node:fs/promises';

/** Reads the pid and status (`starting`, `ready`, `standby` or `stopping`) from `postmaster.pid`. After a crash, the file is stale. */
export async function readPostmasterState(dataDir: string): Promise<{ pid: number; state: string | undefined } | undefined> {
  const lines = (await readFile(`${dataDir}/postmaster.pid`, 'utf8').catch(() => undefined))?.split('\n');
  return lines && { pid: Number(lines[0]), state: lines[7]?.trim() };
}
