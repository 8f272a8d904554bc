import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { systemClock } from '../../../services/base/clock.ts';
import { reasonOf } from '../../../services/base/errors.ts';
import { startLoop } from '../../../services/base/loop.ts';
import { hostBackupService } from '../../../services/hosts/backup-contract.ts';
import { implement } from '../../../services/kuafu/server.ts';
import { isExpiryPaused, RESTORING_DIR } from '../../directory/restored-file.ts';
import type { AgentContext, AgentModule } from '../agent-context.ts';
import { syncRestoreRecord } from './shared-record.ts';

const POLL_MS = 5_000;

export const backupModule: AgentModule = (agent) => {
  const round = async (): Promise<void> => {
    if (await isExpiryPaused(agent.host.layout.dir)) await syncRestoreRecord(agent.host, (await agent.connected).nuwa);
  };
  startLoop({ name: 'restored.follow', intervalMs: POLL_MS, signal: agent.signal, clock: systemClock, log: agent.log, round });
  return [implement(hostBackupService, { find })];
};

async function find({ store, name }: { store: string; name: string }): Promise<{ problem?: string }> {
  const { openStore } = await import('../../../services/backup/client.ts');
  try {
    return (await openStore(store).has(name)) ? {} : { problem: 'it does not see a file that was just written there' };
  } catch (error) {
    return { problem: reasonOf(error) };
  }
}

/** A step of a host's start, before anything uses the database. It fails until a restore into this host has ended. */
export async function passRestore({ host, connected }: AgentContext): Promise<void> {
  if (existsSync(join(host.layout.dir, RESTORING_DIR)))
    throw new Error('"feitian init --restore" has not finished; if it was interrupted, run it again');
  await syncRestoreRecord(host, (await connected).nuwa);
}
