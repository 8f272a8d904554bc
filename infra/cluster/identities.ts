import { ADMIN, ensureIdentity, ensureIssuer, type Issuer, type KeyDirectory, keyDirectory } from '../../services/zhongkui/client.ts';
import type { Capability, SecurityConfig } from '../../services/zhongkui/contract.ts';
import type { RoleName } from '../roles/all.ts';
import { adminGrants, combinedRoleGrants } from '../roles/role-grants.ts';
import { withKeysLock } from '../security/keys-lock.ts';

const TOKEN_TTL_MS = 30 * 86_400_000;

/** Called with the name of the identity whose key was replaced, and the fingerprint of the revoked key. */
export type OnReplaced = (name: string, revoked: string) => void;

/**
 * The keys of a local cluster: an issuer that all processes trust, and a key pair with a token for each process and for the administrator. They are
 * made at the first start and checked regularly. A token that is past half of its lifetime, is not valid yet, or does not match its role's rights is
 * replaced in its file, which its process reloads. A revoked key is replaced too, and reported.
 */
export class Identities {
  readonly #keys: KeyDirectory;
  #issuer: Issuer;
  readonly #onReplaced: OnReplaced;
  readonly #managed = new Map<string, Capability[]>();

  private constructor(keys: KeyDirectory, issuer: Issuer, onReplaced: OnReplaced) {
    this.#keys = keys;
    this.#issuer = issuer;
    this.#onReplaced = onReplaced;
  }

  /** An upgrade may add rights that the previous version does not know. So during an upgrade, the admin's token is kept until `ensureAdmin`. */
  static async open(directory: string, cluster: string, onReplaced: OnReplaced, { isUpgrade = false } = {}): Promise<Identities> {
    const keys = keyDirectory(directory);
    const issuer = await withKeysLock(directory, () => ensureIssuer(keys, cluster));
    const identities = new Identities(keys, issuer, onReplaced);
    if (!isUpgrade) await identities.ensureAdmin();
    return identities;
  }

  async ensureAdmin(): Promise<void> {
    await withKeysLock(this.#keys.path, () => this.#ensure(ADMIN, adminGrants(this.#issuer.cluster)));
  }

  /** Ensures the key and token of a process, and returns its security settings. */
  async ensureProcess(process: string, roles: readonly RoleName[]): Promise<SecurityConfig> {
    const name = `service/${process}`;
    await withKeysLock(this.#keys.path, () => this.#ensure(name, combinedRoleGrants(roles, this.#issuer.cluster)));
    return { identityFile: this.#keys.fileOf(name), trustFile: this.#keys.trustFile };
  }

  /** Call this regularly while the cluster runs. */
  async renew(): Promise<void> {
    await withKeysLock(this.#keys.path, async () => {
      // The issuer's key may have been rotated.
      this.#issuer = await ensureIssuer(this.#keys, this.#issuer.cluster);
      for (const [name, capabilities] of this.#managed) await this.#ensure(name, capabilities);
    });
  }

  async #ensure(name: string, capabilities: Capability[]): Promise<void> {
    this.#managed.set(name, capabilities);
    const wanted = { name, capabilities, ttlMs: TOKEN_TTL_MS };
    const { replaced } = await ensureIdentity(this.#issuer, this.#keys.fileOf(name), wanted, Date.now());
    if (replaced !== undefined) this.#onReplaced(name, replaced);
  }
}
