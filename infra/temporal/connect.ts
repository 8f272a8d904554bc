/** Opens Temporal clients from a `TemporalConfig`, with its TLS files and API key. */
import { readFile } from 'node:fs/promises';
import { Client, Connection } from '@temporalio/client';
import { backoffMs } from '../../services/base/backoff.ts';
import { systemClock } from '../../services/base/clock.ts';
import { messageOf } from '../../services/base/errors.ts';
import { systemRandom } from '../../services/base/random.ts';
import type { TemporalConfig } from '../../services/roles/config-contract.ts';

/** How long to wait for a server that is starting. Once connected, clients and workers (connect-worker.ts) reconnect by themselves. */
const WAIT_MS = 30_000;

const CLOUD = /\.(tmprl\.cloud|temporal\.io)(:\d+)?$/;

/** gRPC would use an HTTP proxy from the environment, but workers never do. So only Temporal Cloud, which is always external, may use one. */
const channelArgsOf = ({ address }: TemporalConfig): Record<string, number> => (CLOUD.test(address) ? {} : { 'grpc.enable_http_proxy': 0 });

/** A client that connects on first use and does not retry calls. */
export async function lazyClient(config: TemporalConfig): Promise<Client> {
  const connection = Connection.lazy({ ...(await connectionOptions(config)), channelArgs: channelArgsOf(config), interceptors: [] });
  return new Client({ connection, namespace: config.namespace });
}

export async function connectClient(config: TemporalConfig): Promise<Client> {
  const channelArgs = channelArgsOf(config);
  const connection = await connectWithRetry(config, async () =>
    Connection.connect({ ...(await connectionOptions(config)), channelArgs, connectTimeout: '5 seconds' }),
  );
  return new Client({ connection, namespace: config.namespace });
}

export async function connectWithRetry<T>({ address }: TemporalConfig, connect: () => Promise<T>): Promise<T> {
  const untilMs = systemClock.monotonicMs() + WAIT_MS;
  for (let attempt = 1; ; attempt++) {
    try {
      return await connect();
    } catch (error) {
      if (systemClock.monotonicMs() > untilMs)
        throw new Error(`no Temporal server answers at ${address}: ${messageOf(error)}`, { cause: error });
      await systemClock.sleep(backoffMs(attempt, systemRandom, { firstMs: 100, maxMs: 2_000 }));
    }
  }
}

export async function connectionOptions({ address, apiKey, tls }: TemporalConfig) {
  const base = { address, ...(apiKey === undefined ? {} : { apiKey }) };
  if (tls === undefined || typeof tls === 'boolean') return tls === undefined ? base : { ...base, tls };
  const { certFile, keyFile, caFile, serverName } = tls;
  const [crt, key, ca] = await Promise.all([certFile, keyFile, caFile].map((path) => (path ? readFile(path) : undefined)));
  return {
    ...base,
    tls: {
      ...(crt && key ? { clientCertPair: { crt, key } } : {}),
      ...(ca ? { serverRootCACertificate: ca } : {}),
      ...(serverName ? { serverNameOverride: serverName } : {}),
    },
  };
}
