import type { ServerId } from './raft/types.ts';

/**
 * Decides when a server with new files may vote.
 *
 * Raft relies on a server never forgetting what it acknowledged and whom it voted for. A server that lost its files and comes back under the same
 * name has forgotten both. In a group of three, it could form a majority with one other server that missed an acknowledged change, and elect a leader
 * without that change. The server cannot detect this itself, because its options and its empty directory look as at the first start of its group. So
 * the other servers must remember.
 *
 * **A birth** is a random id that is created with a server's files and stored in them. A birth may vote only when it is certain that no other birth
 * of the same name has ever voted. How this is ensured depends on how the server joined its group:
 *
 * 1. *An initial member* claims its name at all other initial members: it sends its birth and gets theirs. When all have answered, it stores their
 *    births and the fact that it may vote. From then on it only accepts claims of these births and refuses all others, because its group now exists.
 *    Until then it accepts any claim and is passive: it does not vote, run for leader or acknowledge entries.
 * 2. *A server that is added later* starts without members as a learner and receives no vote requests. Before the leader promotes it, the leader asks
 *    for the server's consent, which is on the server's disk before the promotion is in any log. A server whose log has it as a voter, but which
 *    never consented, is not the one that was promoted, so it stops.
 * 3. *A single server* follows rule 1 with nobody to ask.
 *
 * Why rule 1 is safe: suppose that two births a and b of the same name may both vote, and b is the later one. Every server that took part together
 * with a has stored a as the birth of that name. b was created after a was lost, so that server refuses b, and without its answer b never votes.
 * Hence, as long as one server that took part still has its files, no name can be reused, however many others lost their files and in whatever order
 * they return.
 *
 * Why rule 2 is safe: for its group, a server that receives no vote requests looks like one whose messages are lost, which Raft allows. The entries
 * that it acknowledges are on its disk, so they rightly count. It makes no claim about what its predecessor acknowledged, and it never helps to elect
 * a leader without those entries.
 *
 * The cost: a new group starts only when all of its servers, not just a majority, have been up together once. Two cases stay undetected: a directory
 * that was restored from a copy, which is an older state with the same birth; and a server that began as a group of one, and is started again without
 * its files and with its first options, so that it knows nobody to ask.
 */
export interface Claim {
  readonly from: ServerId;
  readonly birth: string;
  /** The initial members of the claiming server's group, according to its options. */
  readonly members: readonly ServerId[];
}

/** Founding state of the server that receives a claim. */
export interface FoundingState {
  readonly id: ServerId;
  readonly birth: string;
  readonly mayVote: boolean;
  /** The initial members of its group. Empty if it was added later or does not know. */
  readonly members: readonly ServerId[];
  /** The births of the other members, as stored when this server became able to vote. */
  readonly births: ReadonlyMap<ServerId, string>;
}

export type ClaimAnswer =
  /** No objection. `birth`: that of the answering server. */
  | { readonly kind: 'known'; readonly birth: string }
  /** The group already exists, and this birth is not one of its initial members. */
  | { readonly kind: 'taken' }
  /** This server was configured with a different group. */
  | { readonly kind: 'otherGroup'; readonly members: readonly ServerId[] };

export function answerClaim({ birth, births, mayVote, members }: FoundingState, claim: Claim): ClaimAnswer {
  if (mayVote) return births.get(claim.from) === claim.birth ? { kind: 'known', birth } : { kind: 'taken' };
  return sameMembers(members, claim.members) ? { kind: 'known', birth } : { kind: 'otherGroup', members };
}

function sameMembers(a: readonly ServerId[], b: readonly ServerId[]): boolean {
  return a.length === b.length && a.every((id) => b.includes(id));
}

/** The founding of a group as seen by one server. `births` are those of the servers that have answered so far. */
export class FoundingProgress {
  readonly others: readonly ServerId[];
  readonly births = new Map<ServerId, string>();
  #refusal: { by: ServerId; answer: ClaimAnswer } | undefined;

  constructor({ id, members }: Pick<FoundingState, 'id' | 'members'>) {
    this.others = members.filter((each) => each !== id);
  }

  recordAnswer(from: ServerId, answer: ClaimAnswer): void {
    if (answer.kind === 'known') this.births.set(from, answer.birth);
    else this.#refusal ??= { by: from, answer };
  }

  get waitsFor(): ServerId[] {
    return this.others.filter((id) => !this.births.has(id));
  }

  /** Final: this birth will never vote in this group. */
  get refusal(): { by: ServerId; answer: ClaimAnswer } | undefined {
    return this.#refusal;
  }

  get done(): boolean {
    return this.#refusal === undefined && this.waitsFor.length === 0;
  }
}
