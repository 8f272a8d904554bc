/**
 * A session has two parts, and the API needs both. The cookie names the access key, and scripts can't read it. But browsers send it to every port of
 * the host, so also to teams' apps. The token is in the browser's local storage, which only pages of the gate's own port can read. Temporal's UI
 * sends it as `Authorization: Bearer`. So the cookie alone must never give data, or the token.
 */
import { createHash, randomBytes } from 'node:crypto';
import { HOUR_MS } from '../../../services/base/units.ts';
import { STATUS } from '../../errors.ts';
import type { WebRequest } from '../../pages/http.ts';
import { GateError } from '../../temporal/gate-contract.ts';
import { createSealedCookie } from './sealed-cookie.ts';

/** One login lasts a working day. */
export const SESSION_TTL_MS = 12 * HOUR_MS;

export interface Sessions {
  start(accessKeyId: string): { cookie: string; token: string };
  /** @returns the header Set-Cookie */
  end(): string;
  hasCookie(request: WebRequest): boolean;
  /** Errors: Unauthenticated. */
  accessKeyIdOf(request: WebRequest): string;
}

const hashOf = (text: string): string => createHash('sha256').update(text).digest('base64url');

export function createSessions(secret: () => Buffer, now: () => number): Sessions {
  const cookie = createSealedCookie<{ accessKeyId: string; authorizationHash: string }>(secret, 'session', SESSION_TTL_MS, now);
  return {
    start(accessKeyId) {
      const token = randomBytes(32).toString('base64url');
      return { cookie: cookie.set({ accessKeyId, authorizationHash: hashOf(`Bearer ${token}`) }), token };
    },
    end: cookie.clear,
    hasCookie: (request) => cookie.read(request) !== undefined,
    accessKeyIdOf(request) {
      const session = cookie.read(request);
      if (session?.authorizationHash === hashOf(request.headers.authorization ?? '')) return session.accessKeyId;
      throw new GateError(STATUS.Unauthenticated, 'You are not logged in, or your session has expired. Log in again.');
    },
  };
}
