/**
 * Sends the requests for one repository of a registry: logs in when it is asked to, and follows redirects. The login goes only to the registry, and
 * to the token server that the registry itself names.
 */
import type { IncomingMessage } from 'node:http';
import { z } from 'zod';
import { messageOf, tryOr } from '../../base/errors.ts';
import { isLoopback } from '../../base/is-loopback.ts';
import { type HttpClient, readBody } from '../../connections/client.ts';
import { parseChallenge } from '../core/images/challenge.ts';
import type { ImageReference } from '../core/images/reference.ts';
import { ImageError } from '../images-contract.ts';

const REDIRECTS = [301, 302, 303, 307, 308];
const REDIRECTS_MAX = 10;
/** A pull-through cache may fetch a layer before it answers. */
const SILENCE_MS = 60_000;
/** The errors of a TLS handshake with a server that speaks plain HTTP. */
const NO_TLS = ['EPROTO', 'ERR_SSL_WRONG_VERSION_NUMBER', 'ERR_SSL_PACKET_LENGTH_TOO_LONG'];
const EXPIRY_ADVICE = 'A password of Amazon ECR lasts only 12 hours; see "Passwords that expire" in docs/reference/images.md';

const tokenSchema = z.object({ token: z.string().optional(), access_token: z.string().optional() });
const errorsSchema = z.object({ errors: z.array(z.object({ message: z.string() })) });

type Headers = Record<string, string>;

export interface SessionOptions {
  http: HttpClient;
  /** `user:password` */
  login: string | undefined;
  signal: AbortSignal;
}

interface Answer {
  response: IncomingMessage;
  /** Who has answered, after all redirects. */
  url: URL;
}

export class RegistrySession {
  readonly #repository: string;
  readonly #options: SessionOptions;
  readonly #base: URL;
  #authorization: string | undefined;

  constructor({ host, repository }: ImageReference, options: SessionOptions) {
    this.#repository = repository;
    this.#options = options;
    this.#base = httpUrl(`https://${host}/v2/${repository}/`);
  }

  /** Returns a successful response, which the caller must read. Errors: ImageRefused, RegistryUnavailable. */
  async request(method: 'GET' | 'HEAD', path: string, headers: Headers): Promise<IncomingMessage> {
    const send = (): Promise<Answer> => this.#follow(method, new URL(path, this.#base), headers, this.#authorization);
    const answer = await send().catch((error) => {
      if (!isLoopback(this.#base.hostname) || !NO_TLS.includes(error.cause?.code)) throw error;
      this.#base.protocol = 'http:';
      return send();
    });
    if (answer.response.statusCode !== 401 || answer.url.origin !== this.#base.origin) return this.#successOf(answer);
    // This also renews a token that has expired during a long pull.
    answer.response.destroy();
    this.#authorization = await this.#logIn(answer.response.headers['www-authenticate'] ?? '');
    return this.#successOf(await send());
  }

  /** @returns the header Authorization */
  async #logIn(header: string): Promise<string | undefined> {
    const { login } = this.#options;
    const basic = login && `Basic ${Buffer.from(login).toString('base64')}`;
    const challenge = parseChallenge(header);
    if (!challenge) throw new ImageError('ImageRefused', `${this.#base.host} asks for a login other than Basic or Bearer`);
    if (challenge.scheme === 'basic') return basic;
    const url = httpUrl(challenge.realm);
    if (basic && url.protocol === 'http:' && !(this.#base.protocol === 'http:' && isLoopback(url.hostname)))
      throw new ImageError('ImageRefused', `the token server ${url.host} has no HTTPS, so the login is not sent to it`);
    if (challenge.service) url.searchParams.set('service', challenge.service);
    url.searchParams.set('scope', `repository:${this.#repository}:pull`);
    const { token, access_token } = (await jsonOf(await this.#successOf(await this.#follow('GET', url, {}, basic)), tokenSchema)) ?? {};
    if (!token && !access_token) throw new ImageError('RegistryUnavailable', `${url.host} has sent no token`);
    return `Bearer ${token || access_token}`;
  }

  async #follow(method: string, first: URL, given: Headers, authorization: string | undefined): Promise<Answer> {
    const { http, signal } = this.#options;
    let url = first;
    for (let redirects = 0; redirects <= REDIRECTS_MAX; redirects++) {
      const own = authorization && url.origin === first.origin && { authorization };
      const headers = { ...given, host: url.host, 'user-agent': 'feitian', ...own };
      const request = { method, path: url.pathname + url.search, headers, body: undefined, signal };
      const response = await http.open(url, request, SILENCE_MS).catch((cause) => {
        throw new ImageError('RegistryUnavailable', `${url.host} can't be reached: ${messageOf(cause).trim()}`, { cause });
      });
      if (!REDIRECTS.includes(response.statusCode!) || !response.headers.location) return { response, url };
      response.destroy();
      url = httpUrl(response.headers.location, url);
    }
    throw new ImageError('ImageRefused', `${first.host} redirects more than ${REDIRECTS_MAX} times`);
  }

  async #successOf({ response, url }: Answer): Promise<IncomingMessage> {
    const status = response.statusCode!;
    if (status === 200 || status === 206) return response;
    const detail = (await jsonOf(response, errorsSchema))?.errors[0]?.message.slice(0, 200);
    const message = `${url.host} answers ${status}${detail ? ` (${detail})` : ''}${adviceFor(status, this.#options.login !== undefined)}`;
    if (status < 500 && status !== 408 && status !== 429) throw new ImageError('ImageRefused', message);
    const after = response.headers['retry-after'] ?? '';
    const retryAfterMs = /^\d+$/.test(after) ? Number(after) * 1_000 : Date.parse(after) - Date.now();
    throw new ImageError('RegistryUnavailable', message, { details: retryAfterMs >= 0 ? { retryAfterMs } : {} });
  }
}

/** Many registries answer for a missing repository as they do for a private one. */
function adviceFor(status: number, hasLogin: boolean): string {
  if (status === 404) return '; check the name and the tag';
  if (status === 429) return `; its rate limit is reached${hasLogin ? '' : ', which may be higher with an "imageLogin"'}`;
  if (status !== 401 && status !== 403) return '';
  return hasLogin
    ? `; check the name, and that the "imageLogin" is valid and may read it. ${EXPIRY_ADVICE}`
    : '; check the name. A private image needs "imageLogin", a secret with user:password';
}

function httpUrl(text: string, base?: URL): URL {
  const url = tryOr(() => new URL(text, base), undefined);
  if (url?.protocol === 'https:' || url?.protocol === 'http:') return url;
  throw new ImageError('ImageRefused', `${text.split('?')[0]!.slice(0, 200)} is no valid HTTP address`);
}

const jsonOf = <T>(response: IncomingMessage, schema: z.ZodType<T>): Promise<T | undefined> =>
  readBody(response)
    .then((body) => schema.parse(JSON.parse(String(body))))
    .catch(() => undefined);
