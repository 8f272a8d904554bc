import { silentLogger } from '../../services/base/log.ts';
import type { KuafuClient } from '../../services/kuafu/contract.ts';
import type { Identity } from '../../services/kuafu/guard-contract.ts';

export const asAddress = (text: string, scheme: 'tcp' | 'tls' = 'tcp'): string => (text.includes('://') ? text : `${scheme}://${text}`);

/** Runs `use` with an RPC client that calls servers directly by address, without discovery, so it works while Nuwa has no leader. */
export async function withDirectRpc<T>(identity: Identity | undefined, use: (kuafu: KuafuClient) => Promise<T>): Promise<T> {
  const { createKuafuClient } = await import('../../services/kuafu/client.ts');
  const kuafu = createKuafuClient({ identity, log: silentLogger });
  try {
    return await use(kuafu);
  } finally {
    await kuafu.close();
  }
}
