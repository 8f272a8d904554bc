import { setTimeout as delay } from 'node:timers/promises';
import { msToTs } from '@temporalio/common/time';
import type { TemporalConfig } from '../../services/roles/config-contract.ts';
import { ClusterError } from '../errors.ts';
import { connectClient } from '../temporal/connect.ts';
import { ALREADY_EXISTS, hasSearchAttributes, registerSearchAttributes } from '../temporal/search-attributes.ts';
import { withSetupLock } from './setup-lock.ts';

/** Each service reloads the namespaces every 2 s, and until then rejects the new search attributes. */
const CACHE_REFRESH_MS = 2_500;

/** Creates the namespace and our search attributes, if they are missing. Two servers that added attributes at once could give two of them one column. */
export async function ensureNamespace(config: TemporalConfig, databaseUrl: string): Promise<void> {
  const client = await connectClient(config);
  try {
    if (await hasSearchAttributes(client)) return;
    await withSetupLock(databaseUrl, async () => {
      if (await hasSearchAttributes(client)) return;
      await client.workflowService
        .registerNamespace({ namespace: config.namespace, workflowExecutionRetentionPeriod: msToTs('30 days') })
        .catch((error) => {
          if (error.code !== ALREADY_EXISTS) throw error;
        });
      await eventually(() => client.workflow.count().then(Boolean, () => false), `the namespace ${config.namespace}`);
      await registerSearchAttributes(config);
      await delay(CACHE_REFRESH_MS);
      await eventually(() => hasSearchAttributes(client), 'the search attributes');
    });
  } finally {
    await client.connection.close();
  }
}

async function eventually(isKnown: () => Promise<boolean>, what: string): Promise<void> {
  for (const untilMs = performance.now() + 60_000; !(await isKnown()); await delay(200))
    if (performance.now() > untilMs)
      throw new ClusterError('StartFailed', `Temporal has accepted ${what}, but queries still fail after a minute`);
}
