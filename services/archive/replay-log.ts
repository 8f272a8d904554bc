/**
 * The second step of a point-in-time restore: replays the WAL of a span (a base backup with the gapless WAL after it) over the unpacked backup, up to
 * `targetTime`. The caller runs Postgres; this file supplies the recovery settings and the WAL files, which Postgres requests through its
 * `restore_command` (`answerRequests`).
 */
import { createWriteStream } from 'node:fs';
import { chown, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import type { BackupStore } from '../backup/contract.ts';
import type { UserIds } from '../base/run-program.ts';
import { isSegment, timelineOf } from './log-names.ts';
import { findRecoveryTarget, type RecoveryTarget } from './recovery-target.ts';
import { ABSENT, answerRequests, REQUESTS_DIRECTORY, RESTORE_COMMAND } from './requests.ts';
import type { Span } from './spans.ts';
import { openLogFile } from './stored-series.ts';

export interface Replay {
  store: BackupStore;
  span: Span;
  targetTime: number | 'latest';
  dataDir: string;
  runAs: UserIds | undefined;
}

/** Runs Postgres with these settings until the recovery is complete. */
export type Recover<T> = (settings: Readonly<Record<string, string>>, target?: RecoveryTarget) => Promise<T>;

export async function replayLog<T>(replay: Replay, recover: Recover<T>): Promise<T> {
  const { store, span, targetTime, dataDir, runAs } = replay;
  const [first, last] = [timelineOf(span.base.firstSegment), timelineOf(span.segments.at(-1)!.file)];
  const settings = {
    // Accept connections only when recovery is complete.
    hot_standby: 'off',
    // Sync the file system once instead of each of a thousand unpacked files.
    ...(process.platform === 'linux' ? { recovery_init_sync_method: 'syncfs' } : {}),
    // The WAL may contain prepared transactions, whatever the current settings are.
    max_prepared_transactions: '1000',
    restore_command: RESTORE_COMMAND,
    recovery_target_timeline: last === first ? 'current' : String(last),
  };
  const stopping = new AbortController();
  const answering = answerRequests({ dataDir, runAs, signal: stopping.signal }, (file, path) => serveLogFile(replay, file, path));
  try {
    if (targetTime === 'latest') return await recover(settings);
    const target = await findRecoveryTarget(store, span, await readFile(join(dataDir, 'backup_label'), 'utf8'), targetTime);
    return await recover(
      { ...settings, recovery_target_lsn: target.lsn, recovery_target_inclusive: 'on', recovery_target_action: 'promote' },
      target,
    );
  } finally {
    stopping.abort();
    await answering;
    await rm(join(dataDir, REQUESTS_DIRECTORY), { recursive: true, force: true });
  }
}

/** Serves only the span's WAL files, because a running database keeps adding files to the archive. */
async function serveLogFile({ store, span, runAs }: Replay, file: string, path: string): Promise<string> {
  const found = isSegment(file) ? span.segments.find((segment) => segment.file === file) : span.series.log.get(file);
  if (!found) return ABSENT;
  await pipeline(openLogFile(store, found), createWriteStream(path, { mode: 0o600 }));
  if (runAs) await chown(path, runAs.uid, runAs.gid);
  return 'ok';
}
