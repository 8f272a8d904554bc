import { setMaxListeners } from 'node:events';
import { messageOf } from '../../base/errors.ts';
import { KuafuError, type ServiceHandlers } from '../../kuafu/contract.ts';
import type { Claim, ClaimAnswer } from '../core/founding.ts';
import type { PeerMessage } from '../core/member/types.ts';
import type { ServerId } from '../core/raft/types.ts';
import type { nuwaPeerService } from '../peer-contract.ts';
import { decodeMessages } from './codec.ts';
import { readPipe } from './pipe.ts';

/**
 * What a Nuwa server must provide to answer the RPCs of the other servers in its Raft group. Raft messages arrive by the RPC `deliver`, or its
 * streaming form `pipe`, and go to `receive`. When a new group starts, each server calls `claim` to ask whether it may vote under its id. Before the
 * leader promotes a learner to voter, it calls `consent`, and the learner records on disk that it may vote. The RPC `attend` is a long poll that
 * returns only when this server stops, so the caller notices a stop or a crash at once.
 */
export interface PeerReceiver {
  readonly cluster: string;
  readonly id: ServerId;
  /** Aborts when this server stops being an active member of its Raft group. From then on, all RPCs but `claim` fail with Unavailable. */
  readonly leaving: AbortSignal;
  /** `voter`: whether `from` believes that this server is a voter. */
  receive(from: ServerId, address: string, messages: readonly PeerMessage[], voter: boolean): void;
  claim(claim: Claim): ClaimAnswer;
  consent(): Promise<void>;
}

export function peerHandlers(receiver: PeerReceiver): ServiceHandlers<typeof nuwaPeerService> {
  // Each peer keeps two calls open (`pipe` and `attend`) that listen to this signal, so lift Node's listener limit.
  setMaxListeners(0, receiver.leaving);
  const assertAddressee = (cluster: string, to: string): void => {
    if (cluster === receiver.cluster && to === receiver.id) return;
    throw new KuafuError('InvalidRequest', `this is ${receiver.id} of ${receiver.cluster}, not ${to} of ${cluster}`);
  };
  const assertNotLeaving = (): void => {
    if (receiver.leaving.aborted) throw new KuafuError('Unavailable', `${receiver.id} no longer takes part`);
  };
  const receive = (from: ServerId, address: string, messages: Uint8Array, voter: boolean): void => {
    let decoded: PeerMessage[];
    try {
      decoded = decodeMessages(messages);
    } catch (error) {
      throw new KuafuError('InvalidRequest', `messages of ${from}: ${messageOf(error)}`);
    }
    receiver.receive(from, address, decoded, voter);
  };
  /** Resolves when the call has ended, or this server leaves its group. */
  const untilEnded = (signal: AbortSignal): Promise<void> =>
    new Promise((resolve) => {
      const end = (): void => {
        receiver.leaving.removeEventListener('abort', end);
        resolve();
      };
      for (const until of [signal, receiver.leaving]) until.addEventListener('abort', end, { once: true });
    });
  return {
    async deliver({ cluster, from, to, address, messages, voter = false }) {
      assertAddressee(cluster, to);
      assertNotLeaving();
      receive(from, address, messages, voter);
      return {};
    },

    async pipe({ cluster, from, to, address }, context) {
      assertAddressee(cluster, to);
      assertNotLeaving();
      await Promise.race([untilEnded(context.signal), readPipe(context, (messages, voter) => receive(from, address, messages, voter))]);
      return {};
    },

    async claim({ cluster, from, to, birth, members }) {
      assertAddressee(cluster, to);
      const answer = receiver.claim({ from, birth, members });
      return answer.kind === 'otherGroup' ? { kind: answer.kind, members: [...answer.members] } : answer;
    },

    async consent({ cluster, to }) {
      assertAddressee(cluster, to);
      assertNotLeaving();
      await receiver.consent();
      return {};
    },

    async attend({ cluster, to }, { signal }) {
      assertAddressee(cluster, to);
      assertNotLeaving();
      await untilEnded(signal);
      return {};
    },
  };
}
