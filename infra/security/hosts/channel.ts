/**
 * Calls a control host without a certificate, current roots or a correct clock. The client accepts the first TLS certificate that it sees, and no
 * other after it. Before anything secret is sent, the server must sign that certificate with the cluster key. So a relay, which has another, fails.
 */
import { sign, verify } from 'node:crypto';
import { hasCode, messageOf } from '../../../services/base/errors.ts';
import { silentLogger } from '../../../services/base/log.ts';
import { agentAddress } from '../../../services/hosts/client.ts';
import { hostKeysService } from '../../../services/hosts/keys-contract.ts';
import { createKuafuClient } from '../../../services/kuafu/client.ts';
import type { ServiceClient, ServiceContract } from '../../../services/kuafu/contract.ts';
import type { TlsMaterial } from '../../../services/kuafu/tls-contract.ts';
import { type KeyPair, publicKeyFromX } from '../../../services/zhongkui/keys/key-pair.ts';
import { digestOf, newSecret } from './cluster-key.ts';

interface ControlAgent {
  /** Its address in the cluster, which differs from the called one behind NAT. */
  ownAddress: string;
  /** Another service of the same agent. */
  service<Contract extends ServiceContract>(contract: Contract): ServiceClient<Contract>;
}
type Call<T> = (server: ServiceClient<typeof hostKeysService>, agent: ControlAgent) => Promise<T>;

const PROOF_MS_MAX = 10_000;
/** A dead host delays each start and refresh by this much. */
export const FAILOVER_MS = 2_000;

const proofText = (nonce: string, certificate: Uint8Array): Buffer =>
  Buffer.from(`feitian/control-host/1 ${digestOf(certificate)} ${nonce}`);

export const signProof = ({ privateKey }: KeyPair, nonce: string, certificate: Uint8Array): string =>
  sign(null, proofText(nonce, certificate), privateKey).toString('base64url');

export async function callControlHost<T>(address: string, pin: string, call: Call<T>, proofMsMax = PROOF_MS_MAX): Promise<T> {
  let certificate: Buffer | undefined;
  const tls: TlsMaterial = {
    clientOptions: () => ({ ca: [], checkServerIdentity: () => undefined }),
    serverOptions: () => ({}),
    onRenewed: () => () => {},
    verifyChain([leaf]) {
      certificate ??= leaf && Buffer.from(leaf);
      return leaf && certificate?.equals(leaf) ? undefined : 'has changed; try again';
    },
  };
  const kuafu = createKuafuClient({ log: silentLogger, tls });
  try {
    const [server, nonce] = [kuafu.service(hostKeysService, agentAddress({ address })), newSecret()];
    const { signature, address: ownAddress } = await server.prove({ nonce }, { timeoutMs: proofMsMax }).catch((cause: unknown) => {
      if (!hasCode(cause, 'Unavailable', 'DeadlineExceeded')) throw cause;
      throw new Error(`no control host answers at ${address}: ${messageOf(cause)}`, { cause });
    });
    if (!verify(null, proofText(nonce, certificate!), publicKeyFromX(pin).key, Buffer.from(signature, 'base64url')))
      throw new Error(`${address} belongs to another cluster, or somebody intercepts the connection; no secret was sent to it`);
    return await call(server, { ownAddress, service: (contract) => kuafu.service(contract, agentAddress({ address })) });
  } finally {
    await kuafu.close();
  }
}

/** Tries the hosts in turn, and gives the last one time for a slow network. A revocation is final. */
export async function callAnyControlHost<T>(addresses: readonly string[], pin: string, call: Call<T>): Promise<T> {
  const problems: string[] = [];
  for (const address of addresses) {
    try {
      return await callControlHost(address, pin, call, address === addresses.at(-1) ? PROOF_MS_MAX : FAILOVER_MS);
    } catch (error) {
      if (hasCode(error, 'TokenRevoked')) throw error;
      problems.push(messageOf(error));
    }
  }
  throw new Error(problems.join('; '));
}
