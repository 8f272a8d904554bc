import { createHmac } from 'node:crypto';
import { seal, unseal } from '../../../services/base/seal.ts';
import type { WebRequest } from '../../pages/http.ts';

/** An encrypted and authenticated cookie that expires. Every gate with the same secret can read it. */
export interface SealedCookie<Value> {
  /** @returns the header Set-Cookie */
  set(value: Value): string;
  clear(): string;
  read(request: WebRequest): Value | undefined;
}

export function createSealedCookie<Value>(secret: () => Buffer, purpose: string, ttlMs: number, now: () => number): SealedCookie<Value> {
  const derive = (use: string): Buffer => createHmac('sha256', secret()).update(`cookie ${use}`).digest();
  // Ports share cookies, so each cluster on a host needs its own name. The prefix keeps other hosts of the domain from setting it.
  const name = (): string => `__Host-feitian-${purpose}-${derive('name').toString('hex', 0, 4)}`;
  const header = (text: string, ageMs: number): string =>
    `${name()}=${text}; Max-Age=${ageMs / 1000}; Path=/; Secure; HttpOnly; SameSite=Lax`;
  return {
    set: (value) => header(seal(derive('key'), purpose, JSON.stringify({ value, expiresAtMs: now() + ttlMs })), ttlMs),
    clear: () => header('', 0),
    read({ headers }) {
      const prefix = `${name()}=`;
      const cookie = headers.cookie?.split(/;\s*/).find((each) => each.startsWith(prefix));
      const text = cookie && unseal(derive('key'), purpose, cookie.slice(prefix.length));
      if (!text) return undefined;
      const { value, expiresAtMs } = JSON.parse(text) as { value: Value; expiresAtMs: number };
      return now() < expiresAtMs ? value : undefined;
    },
  };
}
