import { type Clock, systemClock } from '../base/clock.ts';
import { isNarrower } from '../zhongkui/client.ts';
import { REVOCATION_FRESH_MS } from '../zhongkui/contract.ts';
import type { KeyHolder } from './find-key.ts';

const CHECK_INTERVAL_MS = 1_000;
/** How long a use may go on while its key can't be looked up. The margin covers the key cache and the interval. */
const UNCONFIRMED_MS_MAX = REVOCATION_FRESH_MS - 5_000;

/** A use that has no `secret`, such as one request, goes on when the secret is replaced. */
type Rights = Pick<KeyHolder, 'capabilities'> & { readonly secret?: string | undefined };

interface Use extends Rights {
  readonly accessKeyId: string;
  readonly end: (reason: string) => void;
  confirmedAtMs: number;
  isChecking: boolean;
}

/** Ends long uses of access keys, such as SQL sessions and downloads, when the key is revoked, loses a right or gets a new secret. Its timer runs only while needed. */
export class KeyWatch {
  readonly #findKey: (accessKeyId: string) => Promise<Rights | undefined>;
  readonly #clock: Clock;
  readonly #uses = new Set<Use>();
  #isRunning = false;

  constructor(findKey: (accessKeyId: string) => Promise<Rights | undefined>, clock: Clock = systemClock) {
    this.#findKey = findKey;
    this.#clock = clock;
  }

  /** Calls `end` at most once. @returns a function that stops watching */
  add(accessKeyId: string, { capabilities, secret }: Rights, end: Use['end']): () => void {
    const use = { accessKeyId, capabilities, secret, end, confirmedAtMs: this.#clock.monotonicMs(), isChecking: false };
    this.#uses.add(use);
    if (!this.#isRunning) void this.#run();
    return () => void this.#uses.delete(use);
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#uses.size > 0) {
      await this.#clock.sleep(CHECK_INTERVAL_MS, undefined, { ref: false });
      const nowMs = this.#clock.monotonicMs();
      for (const use of this.#uses) {
        if (nowMs - use.confirmedAtMs >= UNCONFIRMED_MS_MAX)
          this.#end(use, 'the server cannot check whether the access key is still valid');
        else if (!use.isChecking) void this.#check(use, nowMs);
      }
    }
    this.#isRunning = false;
  }

  async #check(use: Use, nowMs: number): Promise<void> {
    use.isChecking = true;
    const found = await this.#findKey(use.accessKeyId).catch(() => 'unknown' as const);
    use.isChecking = false;
    if (found === 'unknown') return;
    if (!found) this.#end(use, 'the access key was revoked or has expired');
    else if (use.secret !== undefined && use.secret !== found.secret) this.#end(use, 'the access key has a new secret');
    else if (use.capabilities.every((each) => isNarrower(each, found.capabilities))) use.confirmedAtMs = nowMs;
    else this.#end(use, 'the access key has lost rights');
  }

  #end(use: Use, reason: string): void {
    if (this.#uses.delete(use)) use.end(reason);
  }
}
