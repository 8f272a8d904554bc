import type { Challenge, Credentials, Identity } from '../../../kuafu/guard-contract.ts';
import { identityOf, parsePrivateKey } from '../../../zhongkui/client.ts';
import type { AttemptIdentity } from '../messages.ts';

/** The key and token with which a runner calls Pangu: those of the running attempt. When `version` changes, connections authenticate again. */
export class RunnerIdentity implements Identity {
  version = 0;
  #current: Identity | undefined;
  #token: string | undefined;
  /** The parsed key of the last attempt, cached because the next attempt often has the same. */
  #key: { pem: string; keyPair: ReturnType<typeof parsePrivateKey> } | undefined;

  take({ key, token }: AttemptIdentity): void {
    if (token === this.#token) return;
    this.#token = token;
    if (this.#key?.pem !== key) this.#key = { pem: key, keyPair: parsePrivateKey(key) };
    this.#current = identityOf({ keyPair: this.#key.keyPair, token });
    this.version++;
  }

  present(challenge: Challenge): Credentials {
    if (!this.#current) throw new Error('no attempt is running');
    return this.#current.present(challenge);
  }
}
