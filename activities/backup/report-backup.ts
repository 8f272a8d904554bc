import { writeLastBackup } from '../../services/backup/client.ts';
import type { BackupServices } from './services.ts';

/** Stores a backup's result for alerts. `to`: the store; `set`: the backup's id; `problem`: why it is not usable, or empty if it is. */
export function createReportBackup({ nuwa }: Pick<BackupServices, 'nuwa'>) {
  return async function reportBackup(ended: { to: string; set: string; problem: string }): Promise<void> {
    await writeLastBackup(nuwa, { ...ended, endedAtMs: Date.now() });
  };
}
