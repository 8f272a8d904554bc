import { NativeConnection } from '@temporalio/worker';
import type { TemporalConfig } from '../../services/roles/config-contract.ts';
import { connectionOptions, connectWithRetry } from './connect.ts';

/** Connects a worker to Temporal. In its own file, because the SDK's worker code takes half a second to load, which clients do not need. */
export function connectWorker(config: TemporalConfig): Promise<NativeConnection> {
  return connectWithRetry(config, async () => NativeConnection.connect(await connectionOptions(config)));
}
