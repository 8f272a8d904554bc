/**
 * Chunk servers know chunks, not files, so they cannot decide who may access what. Masters can: together with the locations of a chunk they issue
 * a *ticket*, which allows the holder of a certain token to read or write this chunk for some hours. It is a message authentication code
 * (HMAC-SHA256, RFC 2104) with a key that masters and chunk servers share, which is cheap enough for files with thousands of chunks. A ticket
 * ends when its token is revoked or expires, even if the holder has other rights.
 */
export const TICKET_OPERATIONS = ['read', 'write'] as const;
export type TicketOperation = (typeof TICKET_OPERATIONS)[number];

export interface TicketClaim {
  readonly chunk: string;
  readonly operation: TicketOperation;
  /** Digest of the token for which it was issued (Kuafu's Caller). The ticket is invalid with any other token, even one for the same key. */
  readonly token: string;
}

/** A ticket as it is sent, `<key>.<expires>.<code>`. The server that checks it knows the rest from the request. */
export interface Ticket {
  readonly keyId: string;
  readonly expiresAtMs: number;
  /** The first 16 bytes of the HMAC, base64url. */
  readonly code: string;
}

/** A ticket's lifetime: long enough that renewals are rare, and short enough that the shared key can change every day. */
export const TICKET_MS = 6 * 3600 * 1000;
export const TICKET_KEY_MS = 24 * 3600 * 1000;

/** The text that is authenticated. No part can contain line breaks. */
export function ticketText({ chunk, operation, token }: TicketClaim, expiresAtMs: number): string {
  return `pangu-ticket-1\n${operation}\n${chunk}\n${token}\n${expiresAtMs}`;
}

export function formatTicket({ keyId, expiresAtMs, code }: Ticket): string {
  return `${keyId}.${expiresAtMs.toString(36)}.${code}`;
}

export function parseTicket(text: string): Ticket | undefined {
  const [, keyId, expires, code] = /^([0-9a-z-]{1,32})\.([0-9a-z]{1,11})\.([\w-]{22})$/.exec(text) ?? [];
  if (keyId === undefined) return undefined;
  const expiresAtMs = Number.parseInt(expires!, 36);
  return Number.isSafeInteger(expiresAtMs) ? { keyId, expiresAtMs, code: code! } : undefined;
}

/** The id of the current key. All masters compute the same id, so one of them creates the key and the others find it. */
export function ticketKeyId(nowMs: number): string {
  return `day-${Math.floor(nowMs / TICKET_KEY_MS)}`;
}
