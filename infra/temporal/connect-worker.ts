import { NativeConnection } from '@temporalio/worker';
import type { TemporalConfig } from '../../services/roles/config-contract.ts';
import { connectionOptions, connectWithRetry, RENEW_API_KEY_MS } from './connect.ts';

/** Connects a worker to Temporal. In its own file, because the SDK's worker code takes half a second to load, which clients do not need. */
export async function connectWorker(config: TemporalConfig): Promise<NativeConnection> {
  const connection = await connectWithRetry(config, async () => NativeConnection.connect(await connectionOptions(config)));
  const { renewApiKey } = config;
  if (renewApiKey) {
    // Setting the key fails once the connection is closed.
    const timer = setInterval(() => connection.setApiKey(renewApiKey()).catch(() => clearInterval(timer)), RENEW_API_KEY_MS);
    timer.unref();
  }
  return connection;
}
