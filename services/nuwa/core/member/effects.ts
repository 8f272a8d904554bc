import type { DiskWrite } from '../raft/types.ts';
import type { MemberEffects } from './types.ts';

/** The empty output of one step of a server's state machine: what it must send, answer and report. types.ts explains each list. */
export function newEffects(): MemberEffects {
  return {
    messages: [],
    afterWrite: [],
    replies: [],
    readable: [],
    alive: [],
    lost: [],
    done: [],
    events: [],
    eventsMissed: false,
    leaderChanged: false,
  };
}

/** Merges two writes to Raft's log from one step of a server, with the same result on disk: entries that the later write replaces are left out. */
export function mergeDiskWrites(earlier: DiskWrite | undefined, later: DiskWrite): DiskWrite {
  if (!earlier) return later;
  const from = later.entries[0]?.index ?? Number.POSITIVE_INFINITY;
  const kept = earlier.entries.filter(({ index }) => index < from);
  return { seq: later.seq, hardState: later.hardState ?? earlier.hardState, entries: [...kept, ...later.entries] };
}
