import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { Caller } from '../../kuafu/guard-contract.ts';
import { ChunkError } from '../chunk-contract.ts';
import { parseTicket, type TicketOperation } from '../core/ticket.ts';
import type { TicketKey, Tickets } from '../tickets.ts';

/** Minimum interval between fetches of the ticket keys, which a ticket with an unknown key triggers. */
const FETCH_PAUSE_MS = 1_000;

/** Controls access to this server's chunks. Masters and other chunk servers may access all; others need a ticket (a master's signed permission). */
export class ChunkPermission {
  readonly #peerResource: string;
  readonly #tickets: Tickets;
  readonly #fetchKeys: () => Promise<TicketKey[]>;
  readonly #clock: Clock;
  #fetching: Promise<void> | undefined;
  #fetchedAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: { cluster: string; tickets: Tickets; fetchKeys: () => Promise<TicketKey[]>; clock: Clock }) {
    this.#peerResource = `pangu://${options.cluster}/`;
    this.#tickets = options.tickets;
    this.#fetchKeys = options.fetchKeys;
    this.#clock = options.clock;
  }

  /** Throws ChunkError `NoTicket`. Returns a promise only if keys must be fetched. */
  check(caller: Caller, operation: TicketOperation, chunk: string, ticket: string | undefined): undefined | Promise<void> {
    if (this.isPeer(caller)) return undefined;
    const claim = { chunk, operation, token: caller.token };
    const keyId = ticket === undefined ? undefined : parseTicket(ticket)?.keyId;
    if (keyId === undefined || this.#tickets.knows(keyId)) return this.#verify(ticket, claim);
    return this.#fetch().then(() => this.#verify(ticket, claim));
  }

  isPeer(caller: Caller): boolean {
    return caller.refusal('peer', this.#peerResource) === undefined;
  }

  #verify(ticket: string | undefined, claim: { chunk: string; operation: TicketOperation; token: string }): undefined {
    const problem = this.#tickets.problem(ticket, claim, this.#clock.nowMs());
    if (problem !== undefined) throw new ChunkError('NoTicket', `${claim.operation} of chunk ${claim.chunk}: ${problem}`);
  }

  #fetch(): Promise<void> {
    if (this.#fetching) return this.#fetching;
    if (this.#clock.monotonicMs() - this.#fetchedAtMs < FETCH_PAUSE_MS) return Promise.resolve();
    this.#fetching = this.#fetchKeys()
      .then(
        (keys) => this.#tickets.setKeys(keys),
        (error) => {
          throw new ChunkError('NoTicket', `cannot get the ticket keys from a master: ${messageOf(error)}`, { cause: error });
        },
      )
      .finally(() => {
        this.#fetchedAtMs = this.#clock.monotonicMs();
        this.#fetching = undefined;
      });
    return this.#fetching;
  }
}
