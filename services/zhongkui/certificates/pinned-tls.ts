import { X509Certificate } from 'node:crypto';
import type { TlsMaterial } from '../../kuafu/tls-contract.ts';
import { CLOCK_SKEW_MS_MAX } from '../contract.ts';
import type { JoinToken } from '../core/join-token.ts';
import { fingerprintOf } from './encodings.ts';

/**
 * TLS for a host that is joining. It has no certificate yet, and knows the authority only by the fingerprints in its join token. The server's
 * certificate chain must end at one of these roots, which `verifyChain` verifies. Any host of the cluster may answer, because the answer itself is
 * signed by the authority (see answer.ts). So TLS only hides who is joining, and allows calls to a cluster that accepts nothing but TLS.
 */
export function pinnedTls({ cluster, roots }: Pick<JoinToken, 'cluster' | 'roots'>, nowMs: () => number): TlsMaterial {
  return {
    clientOptions: () => ({ ca: [], checkServerIdentity: () => undefined }),
    serverOptions: () => ({}),
    onRenewed: () => () => {},
    verifyChain(chain) {
      const [leaf, root, ...more] = chain.map((der) => new X509Certificate(der));
      if (!leaf || !root || more.length > 0 || !roots.includes(fingerprintOf(root.raw)))
        return `was not issued by the authority of ${cluster}, which the join token names: either the token belongs to another cluster, or somebody intercepts the connection`;
      if (leaf.ca || !leaf.checkIssued(root) || !leaf.verify(root.publicKey)) return 'was not issued by the authority in its chain';
      const now = nowMs();
      if (now < Date.parse(leaf.validFrom) - CLOCK_SKEW_MS_MAX) return "is not valid yet according to this host's clock";
      if (now >= Date.parse(leaf.validTo) + CLOCK_SKEW_MS_MAX) return "has expired according to this host's clock";
      return undefined;
    },
  };
}
