import { createHmac } from 'node:crypto';
import type { RequestListener } from 'node:http';
import { countRevokedKeys, createFindKey, findRights, followClusterKey, keyOfOwner } from '../../services/access-keys/client.ts';
import { systemClock } from '../../services/base/clock.ts';
import { createLogger } from '../../services/base/log.ts';
import { type Endpoint, serveEndpoint } from '../../services/base/serve-endpoint.ts';
import { claimApplications } from '../../services/dayu/claim.ts';
import { runRole } from '../../services/roles/client.ts';
import type { RoleConfig, RunningRole } from '../../services/roles/config-contract.ts';
import type { GateSettings } from '../roles/gate-role.ts';
import { lazyClient } from '../temporal/connect.ts';
import { HEALTH_ROUTE } from '../temporal/gate-contract.ts';
import type { KeySources } from './authors.ts';
import { startEndingRevokedWork } from './end-revoked-work.ts';
import { createGate } from './gate.ts';
import { isGrpc, serveGrpc } from './serve-grpc.ts';
import { createWebHandler } from './web/handler.ts';

/** The Web UI puts a workflow's whole details into a URL. */
const HEADER_BYTES_MAX = 256 * 1024;

/** Starts the role `gate`. It has no state of its own, so any number can run, and a client can change between them at any time. */
export async function start(config: RoleConfig): Promise<RunningRole> {
  const { cluster, guard, revocations, audit, endpoint, onPortTaken } = config;
  if (!guard) throw new Error('the gate needs keys, so it cannot be combined with --insecure');
  const tls = endpoint?.tls;
  if (!tls) throw new Error('the gate needs --gate-certificate and --gate-key, because its clients send their secrets');
  const settings = config.settings as GateSettings;
  const log = createLogger({ role: 'gate' });
  return await runRole(config, { service: 'gate', log }, async ({ nuwa, kuafu, openDatabase, addCleanup }) => {
    const db = await openDatabase({ connectionsMax: 2 });
    const clusterKey = await followClusterKey(nuwa, addCleanup, log);
    const upstream = await lazyClient(config.temporal!);
    addCleanup(() => upstream.connection.close());
    const { owners } = guard;
    const keys: KeySources = {
      cluster,
      revocations,
      owners,
      claim: (applications, team) => claimApplications({ kuafu, cluster }, owners, { applications, team }),
      keyOfUser: (name) => keyOfOwner(db, name),
      findRights: (id) => findRights(db, id, revocations),
    };
    const stopping = new AbortController();
    const gate = createGate({
      ...keys,
      guard,
      audit,
      upstream,
      stopping: stopping.signal,
      findKey: createFindKey(db, clusterKey, systemClock, revocations),
      secret: () => createHmac('sha256', clusterKey()).update('the gate').digest(),
    });
    const serveWeb = createWebHandler(gate, {
      ui: settings.temporalUi,
      pages: { config, nuwa, client: upstream },
      cluster,
      settings,
      audit,
      log,
    });
    const onRequest: RequestListener = (request, response) => {
      if (isGrpc(request)) void serveGrpc(gate, request, response);
      else if (request.url === HEALTH_ROUTE) response.writeHead(nuwa.session.state === 'live' ? 200 : 503).end();
      else void serveWeb(request, response);
    };
    const endpoints: Endpoint[] = [];
    addCleanup(() => Promise.all([...endpoints.map((each) => each.stop()), stopping.abort()]));
    for (const listen of [endpoint.listen, settings.uiListen].filter((each) => each !== undefined))
      endpoints.push(
        await serveEndpoint({ listen, tls, http2: true, headerBytesMax: HEADER_BYTES_MAX, onPortTaken }, (server) =>
          server.on('request', onRequest),
        ),
      );
    const ending = startEndingRevokedWork({ keys, client: upstream, countRevokedKeys: () => countRevokedKeys(db), log });
    addCleanup(() => ending.stop());
    const { address } = endpoints[0]!;
    log.info({ address }, 'gate.listening');
    return { implementations: [] };
  });
}
