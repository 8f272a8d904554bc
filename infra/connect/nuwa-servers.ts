import { silentLogger } from '../../services/base/log.ts';
import type { KuafuClient } from '../../services/kuafu/contract.ts';
import type { Identity } from '../../services/kuafu/guard-contract.ts';

export const asAddress = (text: string, scheme: 'tcp' | 'tls' = 'tcp'): string => (text.includes('://') ? text : `${scheme}://${text}`);

export async function callingServers<T>(identity: Identity | undefined, use: (kuafu: KuafuClient) => Promise<T>): Promise<T> {
  const { createKuafuClient } = await import('../../services/kuafu/client.ts');
  const kuafu = createKuafuClient({ identity, log: silentLogger });
  try {
    return await use(kuafu);
  } finally {
    await kuafu.close();
  }
}
