import { type Clock, systemClock } from '../base/clock.ts';
import { messageOf } from '../base/errors.ts';
import { newId } from '../base/ids.ts';
import { createLogger, type Logger } from '../base/log.ts';
import { startLoop } from '../base/loop.ts';
import { retryUntilSuccess } from '../base/retry-until-success.ts';
import { implement, serve } from '../kuafu/server.ts';
import { joinCluster } from '../nuwa/client.ts';
import type { RoleConfig, RunningRole } from '../roles/config-contract.ts';
import { maintainAuthority } from './background/maintain-authority.ts';
import { openAuthority } from './certificates/authority.ts';
import { authorityFiles } from './certificates/authority-files.ts';
import { openJoinStore } from './certificates/join-store.ts';
import { joinService, ZHONGKUI_JOIN_SERVICE } from './join-contract.ts';
import { keyDirectory, openIssuer } from './key-directory.ts';
import { join } from './ops/join.ts';
import { createJoinContext } from './ops/join-context.ts';
import { renew } from './ops/renew.ts';
import { renewAdmin, renewToken } from './ops/renew-token.ts';
import type { ZhongkuiSettings } from './role.ts';
import { tokensService, ZHONGKUI_TOKENS_SERVICE } from './tokens-contract.ts';

export interface ZhongkuiPorts {
  clock?: Clock;
  log?: Logger;
}

/** Starts the role `zhongkui`, the certificate authority. If it has the issuer's key, it also renews tokens. It runs only on the host with its files. */
export async function start(
  config: RoleConfig,
  { clock = systemClock, log = createLogger({ role: 'zhongkui' }) }: ZhongkuiPorts = {},
): Promise<RunningRole> {
  const files = authorityFiles(config.dataDir);
  const authority = await openAuthority({ directory: files.authority, cluster: config.cluster, clock });
  const store = await openJoinStore(files.joins);
  const closing = new AbortController();
  const maintenance = maintainAuthority({ authority, store, clock, log, signal: closing.signal });

  const directory = (config.settings as ZhongkuiSettings | undefined)?.keys;
  const keys = directory === undefined ? undefined : keyDirectory(directory);
  const tokens = keys && implement(tokensService, { renew: (request, { caller }) => renewToken(keys, request, caller, clock.nowMs()) });
  if (keys) {
    await openIssuer(keys);
    const round = (): Promise<void> => renewAdmin(keys, clock.nowMs());
    startLoop({ name: 'admin.renew', intervalMs: 3_600_000, firstMs: 0, signal: closing.signal, clock, log, round });
  }

  const context = createJoinContext({ authority, store, clock, log });
  const server = await serve({
    address: config.listen,
    implementations: [implement(joinService, { join: join(context), renew: renew(context) }), ...(tokens ? [tokens] : [])],
    guard: config.guard ?? 'none',
    cluster: config.cluster,
    log,
    // Accept TLS clients without a certificate, since joining hosts have none yet. They can only call methods that need no authentication.
    allowsAnonymous: true,
  });
  // Joining hosts do not know Nuwa yet, so they are given this address. Only renewals look it up in Nuwa, so registration can wait.
  const registering = config.nuwa.length === 0 ? undefined : register(config, server.address, clock, log, closing.signal);
  log.info({ address: server.address, roots: (await authority.trusted()).length }, 'zhongkui.started');

  let stopping: Promise<void> | undefined;
  const stop = async (): Promise<void> => {
    closing.abort();
    const registered = await registering;
    // If Nuwa is unreachable, do not wait. The registration then expires with the session.
    if (registered) await Promise.race([registered.unregister(), clock.sleep(UNREGISTER_MS_MAX, undefined, { ref: false })]);
    await server.close();
    await maintenance;
    await registered?.leave();
  };
  return { address: server.address, stop: () => (stopping ??= stop()) };
}

interface Registered {
  unregister(): Promise<void>;
  leave(): Promise<void>;
}

/** Time limit for one attempt to register in Nuwa. It is short, because a stopping process waits for it. */
const REGISTER_MS_MAX = 2_000;
const REGISTER_PAUSE = { firstMs: 1_000, maxMs: 1_000 };
const UNREGISTER_MS_MAX = 1_000;

/**
 * Registers this server in Nuwa as soon as Nuwa can be reached. That may take a while, because Nuwa's first servers need a certificate from this
 * server before they can use TLS. Returns undefined if the signal aborts first.
 */
function register(config: RoleConfig, address: string, clock: Clock, log: Logger, signal: AbortSignal): Promise<Registered | undefined> {
  const { cluster, nuwa, identity } = config;
  const instance = newId('zhongkui');
  const join = async (): Promise<Registered> => {
    const connection = await joinCluster({ cluster, nuwa, creator: instance, timeoutMs: REGISTER_MS_MAX, identity, log });
    try {
      const registration = await connection.nuwa.register(ZHONGKUI_JOIN_SERVICE, instance, { address, pid: process.pid });
      if ((config.settings as ZhongkuiSettings | undefined)?.keys)
        await connection.nuwa.register(ZHONGKUI_TOKENS_SERVICE, instance, { address });
      log.info({ instance }, 'zhongkui.registered');
      return { unregister: () => registration.unregister().catch(() => {}), leave: () => connection.leave() };
    } catch (error) {
      await connection.leave();
      throw error;
    }
  };
  const onFailure = (error: unknown): void => log.warn({ reason: messageOf(error) }, 'zhongkui.unregistered');
  return retryUntilSuccess(join, { signal, clock, ref: false, backoff: REGISTER_PAUSE, onFailure });
}
