/**
 * The images that a node gets from registries. Quota groups share neither layers nor images, because knowing a digest proves no right to read it:
 * anybody can list it in a manifest of their own.
 */
import { EventEmitter } from 'node:events';
import { type Clock, systemClock } from '../../base/clock.ts';
import { FeitianError, hasCode, reasonOf } from '../../base/errors.ts';
import { orAborted } from '../../base/within.ts';
import { HttpClient, type HttpOptions } from '../../connections/client.ts';
import type { Secrets } from '../../secrets/client.ts';
import { FuxiError } from '../contract.ts';
import { DIGEST, parseReference } from '../core/images/reference.ts';
import { ImageError, JOB_CODE_OF_IMAGE_CODE, type WantedImage } from '../images-contract.ts';
import { storageFailure } from '../runner/failures.ts';
import type { Packages } from '../tubo/packages.ts';
import type { UnpackedImage } from '../tubo/unpack-image.ts';
import { pullImage } from './pull-image.ts';
import { Repository } from './repository.ts';

/** Shorter than the planner waits for the answer. */
const RESOLVE_MS_MAX = 150_000;
/** A registry that sends a byte now and then would otherwise block the image for good. */
const PULL_MS_MAX = 2 * 3_600_000;

export interface RegistryImagesOptions extends HttpOptions {
  secrets: Pick<Secrets, 'read'>;
  packages: Pick<Packages, 'layer' | 'pulledImage'>;
  /** For the waits between tries. @default the system's */
  clock?: Pick<Clock, 'sleep'>;
}

export class RegistryImages {
  readonly #options: RegistryImagesOptions;
  readonly #http: HttpClient;
  /** Emits the lines of each running pull under its key, for all attempts that wait for it. */
  readonly #progress = new EventEmitter().setMaxListeners(0);
  readonly #running = new Set<AbortController>();

  constructor(options: RegistryImagesOptions) {
    this.#options = options;
    this.#http = new HttpClient(options);
  }

  /** A name with a digest needs no registry. Errors: those of ImageError, and of the secret store. */
  resolve(wanted: WantedImage): Promise<string> {
    const { version } = parseReference(wanted.image)!;
    return this.#withRepository(wanted, RESOLVE_MS_MAX, async (repository) =>
      DIGEST.test(version) ? version : repository.resolve(version),
    );
  }

  /** Pulls the image, unless the node has it. The signal ends only the wait, so a later attempt can use the pull. Errors: FuxiError. */
  async provide(wanted: WantedImage, digest: string, print: (line: string) => void, signal: AbortSignal): Promise<UnpackedImage> {
    const { packages } = this.#options;
    const key = `${wanted.group}\n${digest}`;
    const say = (line: string): void => void this.#progress.emit(key, line);
    const pulling = packages.pulledImage(key, (unpack) =>
      this.#withRepository(wanted, PULL_MS_MAX, async (repository) => {
        say(`pulling ${wanted.image.split('@')[0]}@${digest}`);
        await unpack(
          await pullImage(digest, {
            repository,
            say,
            cached: (layer, create) => packages.layer(`${wanted.group}\n${layer.digest}`, create),
          }),
        );
      }),
    );
    this.#progress.on(key, print);
    try {
      return await orAborted(pulling, signal);
    } catch (error) {
      throw pullFailure(error, wanted.image);
    } finally {
      this.#progress.off(key, print);
    }
  }

  close(): void {
    for (const each of this.#running) each.abort();
    this.#http[Symbol.dispose]();
  }

  async #withRepository<T>(wanted: WantedImage, timeoutMs: number, use: (repository: Repository) => Promise<T>): Promise<T> {
    const { clock = systemClock } = this.#options;
    const stop = new AbortController();
    const timer = setTimeout(() => stop.abort(), timeoutMs);
    this.#running.add(stop);
    try {
      const login = await this.#loginOf(wanted);
      return await use(new Repository(parseReference(wanted.image)!, { http: this.#http, login, clock, signal: stop.signal }));
    } finally {
      clearTimeout(timer);
      this.#running.delete(stop);
    }
  }

  async #loginOf({ group, login }: WantedImage): Promise<string | undefined> {
    if (login === undefined) return undefined;
    const values = await this.#options.secrets.read(group, [login]).catch((error) => {
      throw hasCode(error, 'UnknownSecret', 'UnreadableSecret') ? new ImageError('LoginNotFound', error.reason) : error;
    });
    if (!values[login]!.includes(':')) throw new ImageError('LoginNotFound', `the secret ${login} must have the form user:password`);
    return values[login];
  }
}

function pullFailure(error: unknown, image: string): FuxiError {
  const isOfCluster = error instanceof FeitianError ? !(error instanceof ImageError) : (error as NodeJS.ErrnoException).code === 'ENOSPC';
  if (isOfCluster) return storageFailure(error, `pull the image ${image}`);
  const code = error instanceof ImageError ? JOB_CODE_OF_IMAGE_CODE[error.code] : 'ProgramNotFound';
  return new FuxiError(code, `the image ${image} can't be pulled: ${reasonOf(error)}`, { cause: error });
}
