import type { KeyPair } from './contract.ts';
import type { KeyHolder } from './find-key.ts';
import { secretOf } from './secret.ts';

type Key = KeyHolder & { readonly secret: string };

/** Id of a temporary key: `<access key id>~<service>~<expiry in ms>`. Ids of access keys contain no `~`. */
const ID = /^([^~]+)~([a-z]+)~(\d+)$/;

/**
 * Creates a temporary key that a service hands to its clients. Until `untilMs`, it may read what the parent access key may read in that service, and
 * nothing else. Nothing is stored: the secret is derived from the parent's, and revoking the parent revokes this key too.
 */
export function temporaryKey({ accessKeyId, secret }: Pick<Key, 'accessKeyId' | 'secret'>, service: string, untilMs: number): KeyPair {
  const id = `${accessKeyId}~${service}~${untilMs}`;
  return { accessKeyId: id, secretAccessKey: secretOf(id, Buffer.from(secret)) };
}

/** The parent access key's id, if `id` belongs to a temporary key. */
export const parentOf = (id: string): string | undefined => ID.exec(id)?.[1];

/** Resolves a temporary key to its rights and secret. Undefined if it has expired. */
export function temporaryHolder(id: string, parent: Key, nowMs: number): Key | undefined {
  const [, , service, untilMs] = ID.exec(id)!;
  if (nowMs >= Number(untilMs)) return undefined;
  const capabilities = parent.capabilities
    .filter(({ resource, operations }) => resource.startsWith(`${service}://`) && operations.includes('read'))
    .map((capability) => ({ ...capability, operations: ['read' as const] }));
  const { secretAccessKey: secret } = temporaryKey(parent, service!, Number(untilMs));
  return { accessKeyId: id, name: parent.name, capabilities, secret };
}
