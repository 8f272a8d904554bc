import { NativeConnection } from '@temporalio/worker';
import type { TemporalConfig } from '../../services/roles/config-contract.ts';
import { connectionOptions, connectWithRetry } from './connect.ts';

/** In a separate file, because loading the code for workers takes half a second of CPU time, which plain clients do not need. */
export function connectWorker(config: TemporalConfig): Promise<NativeConnection> {
  return connectWithRetry(config, async () => NativeConnection.connect(await connectionOptions(config)));
}
