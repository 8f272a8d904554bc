import { createHash } from 'node:crypto';

/** Puts the own host first. Rendezvous hashing orders the others, so that the clients of a lost server spread over all that remain. */
export function inOrderOfPreference(hosts: readonly string[], own: string): string[] {
  const rankOf = (host: string): number => (host === own ? -1 : createHash('sha256').update(`${own} ${host}`).digest().readUInt32BE());
  return hosts.toSorted((a, b) => rankOf(a) - rankOf(b));
}
