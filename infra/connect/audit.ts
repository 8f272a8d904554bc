import { hasCode, messageOf } from '../../services/base/errors.ts';
import type { ClusterInfo } from '../directory/cluster-file.ts';
import type { CommandReport } from '../temporal/workflow-access.ts';
import { say } from '../terminal/action.ts';
import { commandIdentity } from './identity.ts';
import { asAddress } from './nuwa-servers.ts';

const REPORT_MS_MAX = 5_000;

/** Writes what a command asks of Temporal to the audit log. A failure is only a warning, so that a damaged cluster can still be repaired. */
export async function reportCommand(cluster: ClusterInfo, { action, resources, refusal }: CommandReport): Promise<void> {
  const [{ commandAuditService, RECORDS_PER_CALL_MAX }, { createKuafuClient }] = await Promise.all([
    import('../../services/audit/contract.ts'),
    import('../../services/kuafu/client.ts'),
  ]);
  try {
    const identity = await commandIdentity(cluster);
    if (!identity) return;
    const servers = cluster.nuwa.kuafu.map((address) => asAddress(address));
    const kuafu = createKuafuClient({ identity, resolver: { resolve: async () => servers, suspect() {} } });
    const audit = kuafu.service(commandAuditService, `nuwa://${cluster.name}/nuwa/`, { tryTimeoutMs: REPORT_MS_MAX / 2 });
    const left = [...new Set(resources)];
    try {
      do
        await audit.report(
          { action, resources: left.splice(0, RECORDS_PER_CALL_MAX), ...(refusal === undefined ? {} : { refusal }) },
          { timeoutMs: REPORT_MS_MAX },
        );
      while (left.length > 0);
    } finally {
      await kuafu.close();
    }
  } catch (error) {
    // The server records a refused key by itself.
    if (!hasCode(error, 'Unauthenticated')) say(`"${action}" is not in the audit log: ${messageOf(error)}`);
  }
}
