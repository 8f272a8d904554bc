import { constants } from 'node:crypto';
import { type FSWatcher, watch } from 'node:fs';
import { isIP } from 'node:net';
import { basename, dirname } from 'node:path';
import {
  type ConnectionOptions,
  checkServerIdentity,
  createSecureContext,
  type SecureContext,
  type SecureContextOptions,
  type TlsOptions,
} from 'node:tls';
import { type Clock, systemClock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import { type Logger, silentLogger } from '../../base/log.ts';
import { pause } from '../../base/pause.ts';
import { type Random, systemRandom } from '../../base/random.ts';
import type { TlsMaterial } from '../../kuafu/tls-contract.ts';
import { renewalPlan } from '../core/certificate-renewal.ts';
import { certifiedNameOf } from '../core/host-names.ts';
import type { HostCertificate } from './host-certificate.ts';
import { type HostFiles, loadHostCertificate } from './host-files.ts';
import type { AuthorityClient } from './join-host.ts';

/**
 * Provides a process with its host's certificate: reads it, passes it to Kuafu, and renews it in time. It also notices when another process on the
 * host has renewed it. Open connections keep their certificate; new connections use the current one. Invalid files are logged, and the loaded
 * certificate stays in use.
 */
export interface CertificateManager extends TlsMaterial {
  clientOptions(host: string): ConnectionOptions;
  serverOptions(): TlsOptions;
  readonly current: HostCertificate;
  /** Renews the certificate now, even if that is not due. Errors: CertificateRefused, Unavailable. */
  renewNow(): Promise<void>;
  close(): Promise<void>;
}

export interface ManagerOptions {
  files: HostFiles;
  /** The client of the certificate authority. @default the process does not renew the certificate, and only follows changes of the files */
  ask?: Pick<AuthorityClient, 'renew'>;
  clock?: Clock;
  random?: Random;
  log?: Logger;
}

/** Interval for polling the files, because not all file systems report changes. */
const POLL_MS = 30_000;

/** Errors: NoSuchKey, KeyMalformed, KeyUnsafe. */
export async function openCertificateManager(options: ManagerOptions): Promise<CertificateManager> {
  const manager = new Manager(options, await loadHostCertificate(options.files));
  manager.start();
  return manager;
}

class Manager implements CertificateManager {
  readonly #files: HostFiles;
  readonly #authority: Pick<AuthorityClient, 'renew'> | undefined;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #log: Logger;
  readonly #closing = new AbortController();
  readonly #listeners = new Set<() => void>();
  #current: HostCertificate;
  #context: SecureContext;
  #jitter: number;
  #failedAtMs: number | undefined;
  #watcher: FSWatcher | undefined;
  #reloading: Promise<void> | undefined;
  #ended: Promise<void> = Promise.resolve();
  /** Ends the pause of the renewal loop. */
  #wake = new AbortController();

  constructor({ files, ask, clock = systemClock, random = systemRandom, log = silentLogger }: ManagerOptions, current: HostCertificate) {
    this.#files = files;
    this.#authority = ask;
    this.#clock = clock;
    this.#random = random;
    this.#log = log;
    this.#current = current;
    this.#context = createSecureContext(tlsOptionsOf(current));
    this.#jitter = random.next();
  }

  start(): void {
    const { certificateFile } = this.#files;
    try {
      this.#watcher = watch(dirname(certificateFile), { persistent: false }, (_, name) => {
        if (name === null || name === basename(certificateFile)) void this.#reload();
      });
      this.#watcher.on('error', () => this.#watcher?.close());
    } catch (error) {
      this.#log.warn({ error, certificateFile }, 'certificate.unwatched');
    }
    this.#ended = this.#renewLoop();
  }

  get current(): HostCertificate {
    return this.#current;
  }

  clientOptions(host: string): ConnectionOptions {
    const name = certifiedNameOf(host, this.#current.cluster);
    return {
      ...tlsOptionsOf(this.#current),
      // Cached, because it is costly to create. The options above are for callers that create their own context.
      secureContext: this.#context,
      rejectUnauthorized: true,
      checkServerIdentity: (_, certificate) => checkServerIdentity(name, certificate),
      // The server name in the TLS handshake must not be an IP address (RFC 6066, section 3).
      ...(isIP(name) === 0 ? { servername: name } : {}),
    };
  }

  serverOptions(): TlsOptions {
    return { ...tlsOptionsOf(this.#current), requestCert: true, rejectUnauthorized: true };
  }

  onRenewed(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  async renewNow(): Promise<void> {
    if (!this.#authority) throw new Error('this keeper was not told how to renew');
    // This module is slow to load and needed only once a day.
    const { renewHostCertificate } = await import('./join-host.ts');
    this.#switchTo(await renewHostCertificate(this.#files, this.#current, this.#authority, () => this.#clock.nowMs()));
  }

  async close(): Promise<void> {
    this.#closing.abort();
    this.#wake.abort();
    this.#watcher?.close();
    await this.#ended;
    await this.#reloading;
  }

  async #renewLoop(): Promise<void> {
    while (!this.#closing.signal.aborted) {
      const nowMs = this.#clock.nowMs();
      const { urgency, waitMs } = renewalPlan(this.#current, nowMs, this.#failedAtMs, this.#jitter);
      if (waitMs > 0 || !this.#authority) {
        await this.#pause(this.#authority ? Math.min(waitMs, POLL_MS) : POLL_MS);
        await this.#reload();
        continue;
      }
      const { serial, machine, notAfterMs } = this.#current;
      try {
        await this.#reload(); // another process on this host may have renewed it
        if (this.#current.serial === serial) await this.renewNow();
      } catch (error) {
        this.#failedAtMs = nowMs;
        const level = urgency === 'due' ? 'warn' : 'error';
        this.#log[level]({ machine, urgency, expires: new Date(notAfterMs).toISOString(), error }, 'certificate.unrenewed');
      }
    }
  }

  async #pause(ms: number): Promise<void> {
    const wake = new AbortController();
    this.#wake = wake;
    if (this.#closing.signal.aborted) return;
    await pause(ms, wake.signal, { clock: this.#clock, ref: false });
  }

  #reload(): Promise<void> {
    this.#reloading ??= this.#read().finally(() => {
      this.#reloading = undefined;
    });
    return this.#reloading;
  }

  async #read(): Promise<void> {
    try {
      const found = await loadHostCertificate(this.#files);
      if (!this.#closing.signal.aborted && found.serial !== this.#current.serial) this.#switchTo(found);
    } catch (error) {
      this.#log.error({ reason: messageOf(error) }, 'certificate.unreadable');
    }
  }

  #switchTo(found: HostCertificate): void {
    if (found.serial === this.#current.serial) return;
    this.#context = createSecureContext(tlsOptionsOf(found));
    this.#current = found;
    this.#jitter = this.#random.next();
    this.#failedAtMs = undefined;
    this.#log.info(
      { machine: found.machine, serial: found.serial, expires: new Date(found.notAfterMs).toISOString() },
      'certificate.taken',
    );
    for (const listener of [...this.#listeners]) listener();
    this.#wake.abort();
  }
}

/** TLS 1.3 only, without session resumption: a resumed session would not recheck the peer's certificate, which may have expired meanwhile. */
function tlsOptionsOf({ certificate, keyPem, roots }: HostCertificate): SecureContextOptions {
  return {
    cert: certificate,
    key: keyPem,
    ca: [...roots],
    minVersion: 'TLSv1.3',
    maxVersion: 'TLSv1.3',
    secureOptions: constants.SSL_OP_NO_TICKET,
  };
}
