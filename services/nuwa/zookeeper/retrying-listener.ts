import { backoffMs } from '../../base/backoff.ts';
import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import { systemRandom } from '../../base/random.ts';
import { type ListenerOptions, parseListen, startZookeeperListener, type ZookeeperListener } from './listener.ts';

export interface RetryingListener {
  /** The address, once it is listening. */
  readonly address: string | undefined;
  /** Why the port is not open, as a message. */
  readonly problem: string | undefined;
  close(): Promise<void>;
}

/** The port may still be used by a server that is about to stop. */
const RETRY_BACKOFF = { firstMs: 200, maxMs: 10_000 };

/**
 * Opens the ZooKeeper port, and keeps retrying if it is in use. Meanwhile the server still serves its Raft group and Nuwa's own clients, so this only
 * reports the problem. Resolves after the first attempt. Throws if `listen` is not a valid host and port.
 */
export async function listenWithRetry(options: ListenerOptions & { clock: Clock }): Promise<RetryingListener> {
  const { clock, listen, log } = options;
  parseListen(listen);
  const closing = new AbortController();
  let listener: ZookeeperListener | undefined;
  let problem: string | undefined;
  const open = async (tries: number): Promise<void> => {
    try {
      listener = await startZookeeperListener(options);
      problem = undefined;
    } catch (error) {
      const why = messageOf(error);
      problem = `the ZooKeeper port ${listen} is not open: ${why}; it will be retried`;
      log.warn({ listen, tries, error: why }, 'nuwa.zookeeper.unserved');
    }
  };
  await open(1);
  const retryLoop = (async () => {
    for (let tries = 2; !listener && !closing.signal.aborted; tries++) {
      await pause(backoffMs(tries - 1, systemRandom, RETRY_BACKOFF), closing.signal, { clock, ref: false });
      if (!closing.signal.aborted) await open(tries);
    }
  })();
  return {
    get address() {
      return listener?.address;
    },
    get problem() {
      return problem;
    },
    close: async () => {
      closing.abort();
      await retryLoop;
      await listener?.close();
    },
  };
}
