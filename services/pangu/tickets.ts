import { createHmac, timingSafeEqual } from 'node:crypto';
import { formatTicket, parseTicket, TICKET_MS, type TicketClaim, ticketText } from './core/ticket.ts';

export interface TicketKey {
  readonly id: string;
  /** 32 bytes. */
  readonly secret: Uint8Array;
}

/** Maximum number of verified tickets in the cache. */
const CACHED_MAX = 10_000;

/** Issues and verifies tickets, a master's signed permissions to access a chunk (core/ticket.ts). Signs with the current key, verifies with any. */
export class Tickets {
  #keys = new Map<string, Uint8Array>();
  #currentKeyId: string | undefined;
  /** Cache of verified tickets: expiry time by ticket and claim. */
  readonly #verified = new Map<string, number>();

  /** `current`: the id of the key that signs new tickets. */
  setKeys(keys: readonly TicketKey[], current?: string): void {
    this.#keys = new Map(keys.map(({ id, secret }) => [id, secret]));
    this.#currentKeyId = current;
    this.#verified.clear();
  }

  knows(keyId: string): boolean {
    return this.#keys.has(keyId);
  }

  get current(): string | undefined {
    return this.#currentKeyId;
  }

  make(claim: TicketClaim, nowMs: number): string {
    const secret = this.#keys.get(this.#currentKeyId ?? '');
    if (!secret) throw new Error('no key to make tickets with');
    // Round up to whole minutes, so that repeated requests return the same ticket, and servers have fewer to cache.
    const expiresAtMs = Math.ceil((nowMs + TICKET_MS) / 60_000) * 60_000;
    return formatTicket({ keyId: this.#currentKeyId!, expiresAtMs, code: signatureOf(secret, claim, expiresAtMs) });
  }

  /** Returns why the ticket is not valid; undefined if it is. */
  problem(text: string | undefined, claim: TicketClaim, nowMs: number): string | undefined {
    if (text === undefined) return 'the call has no ticket';
    const cacheKey = `${text} ${claim.operation} ${claim.chunk} ${claim.token}`;
    const expiresAtMs = this.#verified.get(cacheKey);
    if (expiresAtMs !== undefined && expiresAtMs > nowMs) return undefined;
    const ticket = parseTicket(text);
    if (!ticket) return 'this is not a valid ticket';
    if (ticket.expiresAtMs <= nowMs) return 'the ticket has expired';
    const secret = this.#keys.get(ticket.keyId);
    if (!secret) return `the ticket was made with an unknown key: ${ticket.keyId}`;
    const wanted = Buffer.from(signatureOf(secret, claim, ticket.expiresAtMs));
    const given = Buffer.from(ticket.code);
    if (wanted.length !== given.length || !timingSafeEqual(wanted, given)) return 'the ticket is for something else, or was forged';
    if (this.#verified.size >= CACHED_MAX) this.#verified.clear();
    this.#verified.set(cacheKey, ticket.expiresAtMs);
    return undefined;
  }
}

function signatureOf(secret: Uint8Array, claim: TicketClaim, expiresAtMs: number): string {
  return createHmac('sha256', secret).update(ticketText(claim, expiresAtMs)).digest().subarray(0, 16).toString('base64url');
}
