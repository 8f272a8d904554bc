import type { Clock } from '../../base/clock.ts';
import type { Logger } from '../../base/log.ts';
import type { Identity } from '../../kuafu/guard-contract.ts';
import type { Member } from '../core/member/member.ts';
import type { Storage } from '../log/port.ts';

/** Options of `Group`, which runs one Nuwa server: `member` is its pure state machine, and `storage` its log and snapshots. */
export interface GroupOptions {
  cluster: string;
  member: Member;
  storage: Storage;
  clock: Clock;
  /** Identity for calls to its peers. @default none */
  identity?: Identity;
  log: Logger;
}
