/** The certificate that a server shows to its clients. It follows its files, so a renewal needs no restart. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { createSecureContext, type SecureContext, type TlsOptions } from 'node:tls';

const POLL_MS = 1_000;
/** Clients choose the names, so the cache needs a limit. */
const NAMES_MAX = 1_000;

/** PEM files, which may be the same file. */
export interface CertificateFiles {
  certificateFile: string;
  keyFile: string;
}

export interface CertificatePair {
  cert: string;
  key: string;
}

export interface ServerTls extends CertificateFiles {
  /** Supplies the certificate for a server name (SNI) that the files do not cover. The answer is kept until they change. */
  certificateFor?(name: string): Promise<CertificatePair | null>;
}

/** Rejects if the two files don't match, as in the middle of a renewal. */
export async function readCertificatePair({ certificateFile, keyFile }: CertificateFiles): Promise<CertificatePair> {
  const [cert, key] = await Promise.all([readFile(certificateFile, 'utf8'), readFile(keyFile, 'utf8')]);
  if (!new X509Certificate(cert).checkPrivateKey(createPrivateKey(key)))
    throw new Error(`${keyFile} is not the key of the certificate in ${certificateFile}`);
  return { cert, key };
}

export class ServerCertificate {
  pair: CertificatePair;
  context: SecureContext;
  onRenewed: ((pair: CertificatePair) => void) | undefined;
  readonly #tls: ServerTls;
  readonly #timer: NodeJS.Timeout;
  readonly #byName = new Map<string, SecureContext | undefined>();

  static async open(tls: ServerTls): Promise<ServerCertificate> {
    return new ServerCertificate(tls, await readCertificatePair(tls));
  }

  private constructor(tls: ServerTls, pair: CertificatePair) {
    this.#tls = tls;
    this.pair = pair;
    this.context = createSecureContext(pair);
    // While the files are unusable, the last good certificate stays in use.
    this.#timer = setInterval(() => this.reload().catch(() => {}), POLL_MS).unref();
  }

  readonly SNICallback: NonNullable<TlsOptions['SNICallback']> = (name, done) => {
    void this.#contextFor(name)
      .catch(() => undefined)
      .then((context) => done(null, context));
  };

  async reload(): Promise<void> {
    if ((await readFile(this.#tls.certificateFile, 'utf8')) === this.pair.cert) return;
    const pair = await readCertificatePair(this.#tls);
    [this.pair, this.context] = [pair, createSecureContext(pair)];
    this.#byName.clear();
    this.onRenewed?.(pair);
  }

  close(): void {
    clearInterval(this.#timer);
  }

  async #contextFor(name: string): Promise<SecureContext | undefined> {
    if (this.#byName.has(name)) return this.#byName.get(name);
    const pair = new X509Certificate(this.pair.cert).checkHost(name) ? undefined : await this.#tls.certificateFor?.(name);
    const context = pair ? createSecureContext(pair) : undefined;
    this.#byName.set(name, context);
    if (this.#byName.size > NAMES_MAX) this.#byName.delete(this.#byName.keys().next().value!);
    return context;
  }
}
