/** Settings for re-replication, balancing and cleanup, which `feitian fs healing` changes. They are shared by all masters and stored in a table. */
import { z } from 'zod';
import { LEDGER_KEEP_MS_DEFAULT } from './ledger.ts';

const MIB = 1024 * 1024;

export const repairSettingsSchema = z.object({
  // A shorter time re-replicates chunks that a restart would have brought back; a longer one leaves them with fewer replicas.
  deadAfterMs: z.int().min(0).describe('a chunk server that is down for this long counts as dead, and its chunks are copied'),
  // A higher rate repairs sooner, but slows down readers and writers.
  repairBytesPerSecond: z.int().min(1).describe('rate limit of all copies together'),
  // With the default of two, a disk still has time for other requests.
  copiesPerNode: z.int().min(1).max(64).describe('parallel copies from or to one node'),
  workflowBytesMin: z.int().min(0).describe('when this much must be copied, a workflow does it, which can be watched and paused'),
  // The delay lets late requests complete.
  orphanGraceMs: z
    .int()
    .min(0)
    .describe('chunk files that have been unknown to the database for this long are moved to the quarantine of their disk'),
  quarantineMs: z
    .int()
    .min(0)
    .describe('time in quarantine before deletion; choose more than the age of the oldest backup that you may restore'),
  sweepMs: z.int().min(1).describe('interval between checks of the files on the disks'),
  ledgerKeepMs: z.int().min(0).describe('how long "feitian fs ledger" keeps losses and repairs'),
  balanceEnabled: z.int().min(0).max(1).describe('1: nodes are balanced automatically; 0: only by "feitian fs balance"'),
  // Chunk servers report their free space in steps of 1%, so a difference of two points may be an error of measurement.
  balanceThresholdPercent: z.int().min(3).max(100).describe('allowed difference in fill between two nodes, in percentage points'),
  // Temporary files of jobs come and go meanwhile, and hosts that join one after the other are filled together.
  balanceAfterMs: z.int().min(0).describe('a balance starts when nodes have differed by more for this long'),
  balanceBytesPerSecond: z.int().min(1).describe('rate limit of an automatic balance'),
});
export type RepairSettings = z.output<typeof repairSettingsSchema>;

export const REPAIR_DEFAULTS: RepairSettings = {
  deadAfterMs: 10 * 60_000,
  repairBytesPerSecond: 64 * MIB,
  copiesPerNode: 2,
  workflowBytesMin: 1024 * MIB,
  orphanGraceMs: 3600_000,
  quarantineMs: 7 * 24 * 3600_000,
  sweepMs: 10 * 60_000,
  ledgerKeepMs: LEDGER_KEEP_MS_DEFAULT,
  balanceEnabled: 1,
  balanceThresholdPercent: 10,
  balanceAfterMs: 5 * 60_000,
  balanceBytesPerSecond: 16 * MIB,
};
