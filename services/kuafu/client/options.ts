import type { Clock } from '../../base/clock.ts';
import type { Logger } from '../../base/log.ts';
import type { Random } from '../../base/random.ts';
import type { Resolver } from '../contract.ts';
import type { Identity } from '../guard-contract.ts';
import type { TlsMaterial } from '../tls-contract.ts';
import type { Transports } from '../transports/index.ts';

export interface KuafuClientOptions {
  /** Needed for `nuwa://` addresses. */
  resolver?: Resolver;
  /** The identity with which calls are made. @default none */
  identity?: Identity;
  clock?: Clock;
  random?: Random;
  log?: Logger;
  transports?: Transports;
  /** Limit on the unread messages of all streams. Above it, flow-control windows shrink; at twice it, streams are ended. @default 256 MiB */
  unreadBytesMax?: number;
  /** Needed for `tls://` addresses. */
  tls?: TlsMaterial;
  /** A peer with pending replies that is silent for this long gets a ping. After the same time again, its connection is closed. @default 5 s */
  silenceMs?: number;
  /**
   * `unix:///path` of this host's proxy. Connections to other hosts go through it while it is available.
   * @default the address set with `useProxy`, or `none`
   */
  proxy?: string;
}
