/**
 * The certificates that a secure local cluster shows to its users. Each file has a certificate with its key, so that both change together. Databases
 * have a key of their own, because their superusers can read it.
 */
import { X509Certificate } from 'node:crypto';
import { chmod, readFile } from 'node:fs/promises';
import { type Clock, systemClock } from '../../services/base/clock.ts';
import { replaceFile } from '../../services/base/replace-file.ts';
import type { CertificateFiles, CertificatePair } from '../../services/base/server-certificate.ts';
import { DAY_MS } from '../../services/base/units.ts';
import { type Authority, issuingRoot, openAuthority } from '../../services/zhongkui/certificates/authority.ts';
import { newPrivateKeyPem } from '../../services/zhongkui/certificates/encodings.ts';
import { issueSinglePurpose } from '../../services/zhongkui/certificates/single-purpose.ts';
import { authorityFiles } from '../../services/zhongkui/client.ts';
import type { ClusterLayout } from '../directory/layout.ts';
import { type OwnCertificate, readOwnCertificate, systemRoots } from './own-certificate.ts';

/** Only the launcher renews these certificates, so they last long enough for somebody to notice a dead one. */
const LIFE_MS = 30 * DAY_MS;
const RENEW_AFTER_MS = 7 * DAY_MS;
const ADDRESSES = ['127.0.0.1', '::1'];
export const LOCAL_NAME = /^([a-z0-9_-]{1,63}\.){0,3}localhost$/i;

const readOrEmpty = (path: string): Promise<string> => readFile(path, 'utf8').catch(() => '');

export class ServerCertificates {
  readonly #layout: ClusterLayout;
  readonly #ownFiles: CertificateFiles | undefined;
  readonly #clock: Clock;
  #own: OwnCertificate | undefined;
  /** What this object last wrote to each file, and the user's certificate at that time. */
  readonly #written = new Map<string, { text: string; issued: string; own: string | undefined }>();

  constructor(layout: ClusterLayout, ownFiles: CertificateFiles | undefined, clock: Clock = systemClock) {
    this.#layout = layout;
    this.#ownFiles = ownFiles;
    this.#clock = clock;
  }

  /** Call this regularly. If the user's certificate has become unusable, the last good one stays, and the rest is renewed. Errors: BadConfig. */
  async renew(): Promise<void> {
    try {
      if (this.#ownFiles) this.#own = await readOwnCertificate(this.#ownFiles, this.#clock.nowMs());
    } finally {
      if (this.#own || !this.#ownFiles) {
        const { endpoints, postgres, rds } = this.#layout.certificates;
        await this.#writeRoots();
        await this.#renewClient();
        await this.#renewFile(endpoints, this.#own);
        for (const path of [postgres, rds]) await this.#renewFile(path);
      }
    }
  }

  /** Clients reject the wildcard `*.localhost`, so each service's name gets its own certificate. */
  async certificateFor(name: string): Promise<CertificatePair | null> {
    const own = this.#own ?? (this.#ownFiles && (await readOwnCertificate(this.#ownFiles, this.#clock.nowMs())));
    if (own?.leaf.checkHost(name)) return { cert: own.cert, key: own.key };
    return LOCAL_NAME.test(name) ? await this.#issue([name, 'localhost'], own) : null;
  }

  #authority(): Promise<Authority> {
    return openAuthority({ directory: authorityFiles(this.#layout.dataOf('zhongkui')).authority, clock: this.#clock });
  }

  /** Reuses the user's key: with keys of two types at one port, OpenSSL chooses a certificate by the type, and not by the name. */
  async #issue(
    names: readonly string[],
    own: OwnCertificate | undefined,
    purpose: 'server' | 'client' = 'server',
  ): Promise<CertificatePair> {
    const key = own?.key ?? newPrivateKeyPem();
    const root = await (await this.#authority()).signing();
    // A copy of the client's certificate must last as long as the token that is exported with it.
    const lifeMs = purpose === 'client' ? LIFE_MS + RENEW_AFTER_MS : LIFE_MS;
    return { key, cert: await issueSinglePurpose(root, { purpose, names, keyPem: key, lifeMs }, this.#clock.nowMs()) };
  }

  async #writeRoots(): Promise<void> {
    const { caFile, caBundleFile } = this.#layout;
    const roots = (await (await this.#authority()).trusted()).map(({ certificate }) => certificate).join('') + (this.#own?.root ?? '');
    for (const [path, text] of Object.entries({ [caFile]: roots, [caBundleFile]: roots + systemRoots() })) {
      if ((await readOrEmpty(path)) === text) continue;
      await replaceFile(path, text, { mode: 0o644 });
      await chmod(path, 0o644); // whatever the umask is
    }
  }

  async #renewFile(path: string, own?: OwnCertificate): Promise<void> {
    const last = this.#written.get(path);
    if (last && last.own === own?.cert && last.text === (await readOrEmpty(path)) && (await this.#isFresh(last.issued))) return;
    const { cert, key } = await this.#issue(own?.leaf.checkHost('localhost') ? ADDRESSES : ['localhost', ...ADDRESSES], own);
    // The first line changes the file even if it has the user's certificate, so that servers drop what they got from `certificateFor`.
    const text = [`# ${new Date(this.#clock.nowMs()).toISOString()}`, own?.leaf.checkIP('127.0.0.1') ? own.cert : cert, key].join('\n');
    await replaceFile(path, text);
    this.#written.set(path, { text, issued: cert, own: own?.cert });
  }

  /** The file has the form of a host's, with the roots. */
  async #renewClient(): Promise<void> {
    const [path, authority] = [this.#layout.clientCertificateFile, await this.#authority()];
    const roots = (await authority.trusted()).map(({ certificate }) => certificate).join('');
    const text = await readOrEmpty(path);
    if (text.endsWith(roots) && (await this.#isFresh(text).catch(() => false))) return;
    const { cert, key } = await this.#issue([`client.${authority.cluster}`], undefined, 'client');
    await replaceFile(path, `${cert}${key}\n${roots}`);
  }

  async #isFresh(pem: string): Promise<boolean> {
    const [certificate, nowMs] = [new X509Certificate(pem), this.#clock.nowMs()];
    const root = await (await this.#authority()).signing();
    return nowMs < Date.parse(certificate.validFrom) + RENEW_AFTER_MS && issuingRoot(certificate, [root], nowMs, 0) !== undefined;
  }
}
