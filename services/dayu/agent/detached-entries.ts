/**
 * Service registry entries in Nuwa that outlive the Dayu agent that registered them, so that instances stay reachable while it restarts.
 *
 * An entry is normally ephemeral, so that callers stop using a lost node within seconds. An agent that shuts down cleanly *detaches* its entries: it
 * replaces them with entries that have a TTL. Nuwa expires those, unless the next agent reclaims them first.
 */
import { hasCode } from '../../base/errors.ts';
import { type NuwaClient, parseServiceInfo } from '../../nuwa/contract.ts';

type Nuwa = Pick<NuwaClient, 'get' | 'transact'>;

/** TTL of a detached entry: enough for an agent restart on a busy host. For this long, callers may be sent to a node that was switched off. */
const DETACHED_TTL_MS = 60_000;

/** Replaces an ephemeral entry with one that has a TTL. Does nothing if there is no entry. */
export async function detachEntry(nuwa: Nuwa, path: string): Promise<void> {
  await replaceEntry(nuwa, path, (value) => ({ value, ttlMs: DETACHED_TTL_MS }));
}

/**
 * Detaches the registry entry of the node's Tubo, because Dayu's masters move services away from a node that has no entry. The entry gets a `problem`
 * attribute, which tells FuxiMaster to start no jobs there.
 */
export async function detachNodeEntry(nuwa: Nuwa, path: string): Promise<void> {
  await replaceEntry(nuwa, path, (value) => {
    const info = parseServiceInfo(value);
    if (info.attributes.leaving) return undefined;
    const attributes = { ...info.attributes, problem: 'its Tubo is being restarted' };
    return { value: Buffer.from(JSON.stringify({ ...info, attributes })), ttlMs: DETACHED_TTL_MS };
  });
}

/** Makes a detached entry ephemeral in this client's session, so that `register` can replace it without a gap for callers. */
export async function reclaimEntry(nuwa: Nuwa, path: string): Promise<void> {
  await replaceEntry(nuwa, path, (value, owner) => (owner === undefined ? { value, ephemeral: true } : undefined));
}

type Replacement = { value: Uint8Array } & ({ ttlMs: number } | { ephemeral: true });

/** `replace` returns undefined to keep the entry. */
async function replaceEntry(
  nuwa: Nuwa,
  path: string,
  replace: (value: Uint8Array, owner: string | undefined) => Replacement | undefined,
): Promise<void> {
  try {
    const { value, ephemeralOwner } = await nuwa.get(path);
    const replacement = replace(value, ephemeralOwner);
    if (!replacement) return;
    await nuwa.transact([
      { kind: 'delete', path },
      { kind: 'create', path, ...replacement },
    ]);
  } catch (error) {
    if (!hasCode(error, 'NoNode')) throw error;
  }
}
