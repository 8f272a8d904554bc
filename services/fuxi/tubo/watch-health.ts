import { open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { systemClock } from '../../base/clock.ts';
import type { DiskSize } from '../../base/disk-reserve.ts';
import type { Logger } from '../../base/log.ts';
import { type Loop, startLoop } from '../../base/loop.ts';
import { measureDisk } from '../../base/measure-disk.ts';
import { createMetrics } from '../../base/metrics.ts';
import type { NodeHealth } from '../core/node/node-health.ts';
import { TUBO_METRICS } from '../metrics.ts';

const CHECK_MS = 10_000;
const BLOCK = Buffer.alloc(4_096, 'feitian ');

/** Probes this node's disk every 10 s. Calls `onChange` when the reason why the node should get no new work appears, changes or clears. */
export function watchHealth(health: NodeHealth, directory: string, log: Logger, onChange: (problem: string | undefined) => void): Loop {
  const path = join(directory, 'disk-check');
  let reported: string | undefined;
  const { sick } = createMetrics({ sick: TUBO_METRICS.sick });
  const round = async (): Promise<void> => {
    const startedMs = performance.now();
    const disk = await writeBlock(path, directory);
    if (disk) health.wrote(performance.now() - startedMs, disk.freeBytes, disk.totalBytes);
    else health.wrote(Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY);
    sick.set(Number(health.isSick(Date.now())));
    const problem = health.problem(Date.now());
    if (problem === reported) return;
    reported = problem;
    onChange(problem);
  };
  return startLoop({ name: 'disk-check', intervalMs: CHECK_MS, clock: systemClock, log, round });
}

/** Writes and syncs a probe file. @returns the disk's size, or undefined if it can't be used */
async function writeBlock(path: string, directory: string): Promise<DiskSize | undefined> {
  try {
    const file = await open(path, 'w', 0o600);
    try {
      await file.write(BLOCK);
      await file.datasync();
    } finally {
      await file.close();
    }
    await rm(path);
    return await measureDisk(directory);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ENOSPC' ? { freeBytes: 0, totalBytes: 0 } : undefined;
  }
}
