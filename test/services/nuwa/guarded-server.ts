import { join } from 'node:path';
import { adminGrants } from '../../../infra/roles/role-grants.ts';
import { silentLogger } from '../../../services/base/log.ts';
import { createKuafuClient } from '../../../services/kuafu/client.ts';
import { joinCluster } from '../../../services/nuwa/client.ts';
import { type NuwaClient, nuwaService } from '../../../services/nuwa/contract.ts';
import { type NuwaOptions, startNuwa } from '../../../services/nuwa/server.ts';
import { identityOf, openGuard, writeTrustFile } from '../../../services/zhongkui/client.ts';
import type { Capability } from '../../../services/zhongkui/contract.ts';
import type { KeyWithToken } from '../../../services/zhongkui/tokens/delegate.ts';
import { Stage } from '../zhongkui/stage.ts';
import type { Harness } from './harness.ts';

/** A Nuwa server of the cluster `local` with the real guard, which follows the revocations in that server. */
export async function startGuardedNuwa(harness: Harness, options: NuwaOptions = {}) {
  const stage = new Stage();
  stage.clock.advance(Date.now() - stage.clock.nowMs());
  const trustFile = join(harness.dir, 'trust.json');
  await writeTrustFile(trustFile, { cluster: 'local', keys: [stage.issuerKey], certificates: [] });
  const guard = await openGuard({ cluster: 'local', trustFile, trustStale: true, log: silentLogger });
  const config = { cluster: 'local', dataDir: join(harness.dir, 'data'), listen: 'tcp://127.0.0.1:0', guard };
  const server = await startNuwa(config, { log: silentLogger, ...options });
  harness.onClose(() => server.stop());

  const connect = async (key: KeyWithToken): Promise<NuwaClient> => {
    const joined = await joinCluster({ cluster: 'local', nuwa: [server.address], creator: 'test', identity: identityOf(key) });
    harness.onClose(() => joined.leave().catch(() => {})); // a revoked key can't close its session
    return joined.nuwa;
  };
  const admin = await connect(await stage.issued({ name: 'user/admin', capabilities: adminGrants('local') }));
  await guard.follow(admin);
  harness.onClose(() => guard.close());
  return {
    stage,
    server,
    guard,
    admin,
    connect,
    connectWith: async (capabilities: Capability[]): Promise<NuwaClient> => connect(await stage.issued({ capabilities })),
    rpcOf(key: KeyWithToken) {
      const kuafu = createKuafuClient({ identity: identityOf(key) });
      harness.onClose(() => kuafu.close());
      return kuafu.service(nuwaService, server.address);
    },
  };
}
