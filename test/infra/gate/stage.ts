import { randomBytes } from 'node:crypto';
import { type Client, isGrpcServiceError } from '@temporalio/client';
import { TestWorkflowEnvironment } from '@temporalio/testing';
import { STATUS } from '../../../infra/errors.ts';
import { createGate } from '../../../infra/gate/gate.ts';
import { serveGrpc } from '../../../infra/gate/serve-grpc.ts';
import { ensureTemporalCli } from '../../../infra/setup/temporal.ts';
import { lazyClient } from '../../../infra/temporal/connect.ts';
import { registerSearchAttributes } from '../../../infra/temporal/search-attributes.ts';
import { DYNAMIC_CONFIG } from '../../../infra/temporal-server/dev-server.ts';
import { newAccessKeyId } from '../../../services/access-keys/secret.ts';
import { serveEndpoint } from '../../../services/base/serve-endpoint.ts';
import { createGuard, NO_REVOCATIONS, OwnerCache, parseCapability, trustOf } from '../../../services/zhongkui/client.ts';
import type { Capability } from '../../../services/zhongkui/contract.ts';
import { certificateFiles } from '../../helpers/certificate.ts';

/** The limit on hosts. A fast computer exceeds the development server's 100 lists a second, and the clients here don't retry. */
const SETTINGS = { ...DYNAMIC_CONFIG, 'frontend.namespaceRPS.visibility': 1_000 };

/** A gate before a real Temporal server without workers, so that what is started does nothing. Its keys are in memory. */
export async function openGateStage() {
  const extraArgs = Object.entries(SETTINGS).flatMap(([key, value]) => ['--dynamic-config-value', `${key}=${value}`]);
  const executable = { type: 'existing-path' as const, path: (await ensureTemporalCli()).path };
  const server = await TestWorkflowEnvironment.createLocal({ server: { executable, extraArgs, log: { format: 'json', level: 'never' } } });
  const namespace = 'default';
  await registerSearchAttributes({ address: server.address, namespace });
  const direct = await lazyClient({ address: server.address, namespace });
  const keys = new Map<string, { accessKeyId: string; name: string; capabilities: Capability[]; secret: string }>();
  const findKey = async (id: string) => keys.get(id);
  const [owners, stopping] = [new OwnerCache(), new AbortController()];
  const secret = randomBytes(32);
  const gate = createGate({
    cluster: 'local',
    upstream: direct,
    findKey,
    findRights: findKey,
    owners,
    guard: createGuard({ cluster: 'local', trust: trustOf([]), revocations: NO_REVOCATIONS }),
    keyOfUser: async () => undefined,
    secret: () => secret,
    stopping: stopping.signal,
  });
  const tls = await certificateFiles();
  const { address, stop } = await serveEndpoint({ tls, http2: true }, (http) =>
    http.on('request', (request, response) => serveGrpc(gate, request, response)),
  );
  const clients = [direct];

  async function connect(apiKey?: string): Promise<Client> {
    const client = await lazyClient({ address, namespace, apiKey, tls: { caFile: tls.certificateFile } });
    clients.push(client);
    return client;
  }

  return {
    direct,
    owners,
    address,
    caFile: tls.certificateFile,
    connect,
    async addKey(name: string, rights: readonly string[]) {
      const accessKeyId = newAccessKeyId();
      keys.set(accessKeyId, { accessKeyId, name, capabilities: rights.map(parseCapability), secret: 'secret' });
      const apiKey = `${accessKeyId}:secret`;
      return Object.assign(await connect(apiKey), { apiKey, revoke: () => keys.delete(accessKeyId) });
    },
    async stop() {
      stopping.abort();
      await Promise.all(clients.map(({ connection }) => connection.close()));
      await Promise.all([stop(), server.teardown(), tls.remove()]);
    },
  };
}
export type GateStage = Awaited<ReturnType<typeof openGateStage>>;

/** `passed`: the gate has let the call through, whatever Temporal made of it. */
export const verdictOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'passed',
    (thrown) => {
      const error = isGrpcServiceError(thrown) ? thrown : thrown.cause;
      if (error?.code === STATUS.Unauthenticated) return 'unknown';
      if (error?.code === STATUS.Internal && /undefined|null|function/.test(error.details)) throw thrown;
      return error?.code === STATUS.PermissionDenied && / may not /.test(error.details) ? 'refused' : 'passed';
    },
  );
