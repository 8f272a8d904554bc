import { openAuditWriter } from '../../services/audit/client.ts';
import { type AuditLog, auditService } from '../../services/audit/contract.ts';
import type { Logger } from '../../services/base/log.ts';
import { createKuafuClient } from '../../services/kuafu/client.ts';
import type { KuafuClient } from '../../services/kuafu/contract.ts';
import { connectNuwa, nuwaResolver } from '../../services/nuwa/client.ts';
import type { NuwaClient } from '../../services/nuwa/contract.ts';
import { SHENNONG_SERVICE } from '../../services/shennong/contract.ts';
import { delegate, type OpenGuard, OwnerCache, openGuard, openIdentity, reportToken } from '../../services/zhongkui/client.ts';
import type { ProcessIdentity, SecurityConfig } from '../../services/zhongkui/contract.ts';

/** The identity of a role's process, the guard that authenticates its callers, and the Nuwa client through which it learns of revoked keys. */
export interface ProcessSecurity {
  identity: ProcessIdentity;
  guard: OpenGuard;
  audit: AuditLog;
  /** Absent if this process starts before Nuwa. */
  nuwa?: NuwaClient;
  /** Connects to the Nuwa servers at these addresses and follows revocations, for a process that starts before Nuwa. */
  followAt(addresses: readonly string[]): Promise<NuwaClient>;
  /** Ends the Nuwa session. A process that runs a Nuwa server must call this before that server stops, since no other may be left to answer. */
  leave(): Promise<void>;
  close(): Promise<void>;
}

export interface ProcessSecurityOptions {
  cluster: string;
  security: SecurityConfig;
  /** Kuafu addresses of the Nuwa servers. */
  nuwa: readonly string[];
  /** Set for processes that must serve before Nuwa can tell them about revocations: Nuwa's servers, and the authority that certifies them. */
  startsFirst: boolean;
  creator: string;
  /** Keeps the audit records that are not sent yet. */
  dataDir: string;
  log: Logger;
}

/** Loads the process's key. Resolves only when the revoked keys are known, so that the process's first callers are not refused. */
export async function openSecurity(options: ProcessSecurityOptions): Promise<ProcessSecurity> {
  const { cluster, security, startsFirst, creator, log } = options;
  const identity = await openIdentity(security.identityFile, { log });
  const stopReporting = reportToken(identity);
  let nuwa: NuwaClient | undefined;
  let kuafu: KuafuClient | undefined;
  const audit = openAuditWriter({
    directory: options.dataDir,
    log,
    async send(records, signal) {
      if (!nuwa) throw new Error('this process is not connected to Nuwa');
      kuafu ??= createKuafuClient({ resolver: nuwaResolver(nuwa, { cluster }), identity });
      await kuafu.service(auditService, `nuwa://${cluster}/${SHENNONG_SERVICE}/`).append({ records }, { signal });
    },
  });
  const [owners, leaving] = [new OwnerCache(), new AbortController()];
  const guard = await openGuard({ cluster, trustFile: security.trustFile, trustStale: startsFirst, owners, auditLog: audit, log });
  let isFollowing = false;
  const followAt = async (addresses: readonly string[]): Promise<NuwaClient> => {
    nuwa ??= await connectNuwa({ addresses, cluster, creator, identity, log });
    // A second follower would start without a list, and the guard would refuse all callers until it has one.
    if (!isFollowing) await Promise.all([guard.follow(nuwa), owners.follow(nuwa, { signal: leaving.signal, log })]);
    isFollowing = true;
    return nuwa;
  };
  if (!startsFirst) await followAt(options.nuwa);
  const leave = async (): Promise<void> => {
    leaving.abort();
    await audit.close();
    const session = nuwa;
    nuwa = undefined;
    await kuafu?.close();
    await session?.close();
  };
  const own: ProcessIdentity = {
    get version() {
      return identity.version;
    },
    get name() {
      return identity.name;
    },
    present: (challenge) => identity.present(challenge),
    delegate: (given) => delegate(identity, given),
  };
  return {
    identity: own,
    guard,
    audit,
    ...(nuwa ? { nuwa } : {}),
    followAt,
    leave,
    async close() {
      guard.close();
      stopReporting();
      identity.close();
      await leave();
    },
  };
}
