import type { MemberEffects } from '../core/member/types.ts';

type Messages = MemberEffects['afterWrite'];

/** Holds back Raft messages, such as votes and acknowledgements, until the disk write with the sequence number `seq` is done. */
export class MessagesAwaitingDisk {
  #held: { seq: number; messages: Messages }[] = [];

  hold(seq: number, messages: Messages): void {
    if (messages.length > 0) this.#held.push({ seq, messages });
  }

  /** Returns the messages whose data is on disk, in order. */
  take(writtenSeq: number): Messages {
    const taken: Messages = [];
    let count = 0;
    while (count < this.#held.length && this.#held[count]!.seq <= writtenSeq) taken.push(...this.#held[count++]!.messages);
    if (count > 0) this.#held = this.#held.slice(count);
    return taken;
  }
}
