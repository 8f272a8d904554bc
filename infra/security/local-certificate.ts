import { X509Certificate } from 'node:crypto';
import { systemClock } from '../../services/base/clock.ts';
import { hasCode } from '../../services/base/errors.ts';
import { type Logger, silentLogger } from '../../services/base/log.ts';
import { issuingRoot, openAuthority } from '../../services/zhongkui/certificates/authority.ts';
import type { HostCertificate } from '../../services/zhongkui/certificates/host-certificate.ts';
import { type HostFiles, loadHostCertificate } from '../../services/zhongkui/certificates/host-files.ts';
import { joinHost } from '../../services/zhongkui/certificates/join-host.ts';
import { openJoinStore } from '../../services/zhongkui/certificates/join-store.ts';
import { createJoinToken } from '../../services/zhongkui/certificates/join-tokens.ts';
import { authorityFiles } from '../../services/zhongkui/client.ts';
import { join } from '../../services/zhongkui/ops/join.ts';
import { createJoinContext } from '../../services/zhongkui/ops/join-context.ts';

export interface LocalJoinOptions {
  /** Data directory of role `zhongkui`. If it has no authority, a new one is made. */
  directory: string;
  cluster: string;
  machine: string;
  addresses: readonly string[];
  files: HostFiles;
  log?: Logger;
}

/** Lifetime of the join token (a one-time permission to get a certificate). It is short, because the token is used at once. */
const TOKEN_TTL_MS = 60_000;
/** Reissue a certificate with less than this fraction of its lifetime left. Running processes would have renewed it at a third. */
const LEFT_SHARE_MIN = 1 / 4;

/**
 * Returns the TLS certificate of the host that has the certificate authority. Issues a new one if it is from another authority, has other addresses,
 * is not valid yet, or expires soon. This works directly on the authority's files, with the server's code. It cannot ask the server, because none is
 * running yet, and because the host may have no certificate, or one that expired while it was switched off.
 */
export async function ensureLocalCertificate({
  directory,
  cluster,
  machine,
  addresses,
  files,
  log = silentLogger,
}: LocalJoinOptions): Promise<HostCertificate> {
  const paths = authorityFiles(directory);
  const clock = systemClock;
  const authority = await openAuthority({ directory: paths.authority, cluster });
  const existing = await loadHostCertificate(files).catch((error: unknown) => {
    // Files that do not match each other, as after a crash during the first start, are replaced.
    if (!hasCode(error, 'NoSuchKey', 'KeyMalformed')) throw error;
  });
  const nowMs = clock.nowMs();
  const isStillValid =
    existing?.machine === machine &&
    addresses.every((address) => existing.addresses.includes(address)) &&
    existing.notBeforeMs <= nowMs &&
    existing.notAfterMs - nowMs > (existing.notAfterMs - existing.notBeforeMs) * LEFT_SHARE_MIN &&
    issuingRoot(new X509Certificate(existing.certificate), await authority.trusted(), nowMs, 0) !== undefined;
  if (isStillValid) return existing;
  const store = await openJoinStore(paths.joins);
  const { token } = await createJoinToken({ authority, store }, { machine, addresses, ttlMs: TOKEN_TTL_MS });
  const ask = { join: join(createJoinContext({ authority, store, clock, log })) };
  return await joinHost({ token, machine, addresses, files, ask });
}
