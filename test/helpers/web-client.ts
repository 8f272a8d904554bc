import { type Dispatcher, fetch } from 'undici';

export interface WebAnswer {
  status: number;
  headers: Record<string, string>;
  text: string;
}

interface Sent {
  method?: string;
  headers?: Record<string, string>;
  body?: string;
  signal?: AbortSignal;
}

/** A client of the gate's Web UI that keeps cookies and the session's token, as a browser does. */
export class WebClient {
  readonly cookies = new Map<string, string>();
  token: string | undefined;
  origin: string;
  readonly #dispatcher: Dispatcher;

  constructor(origin: string, dispatcher: Dispatcher) {
    this.origin = origin;
    this.#dispatcher = dispatcher;
  }

  async send(path: string, sent: Sent = {}): Promise<WebAnswer> {
    const cookie = [...this.cookies].map((pair) => pair.join('=')).join('; ');
    const headers = { cookie, ...(this.token && { authorization: `Bearer ${this.token}` }), ...sent.headers };
    const response = await fetch(new URL(path, this.origin), { ...sent, headers, redirect: 'manual', dispatcher: this.#dispatcher });
    for (const header of response.headers.getSetCookie()) {
      const [, name, value] = /^(.*?)=(.*?);/.exec(header)!;
      if (value) this.cookies.set(name!, value);
      else this.cookies.delete(name!);
    }
    const text = await response.text();
    this.token = /accessToken&quot;:&quot;([\w-]+)/.exec(text)?.[1] ?? this.token;
    return { status: response.status, headers: Object.fromEntries(response.headers), text };
  }

  logIn(key: string, path = '/login', headers: Record<string, string> = {}): Promise<WebAnswer> {
    return this.send(path, { method: 'POST', body: `${new URLSearchParams({ key })}`, headers: { origin: this.origin, ...headers } });
  }

  /** Logs in at the OpenID Connect provider. @returns the address that it sends the client back to */
  async visitProvider(query = ''): Promise<string> {
    let url = new URL(`/auth/oidc${query}`, this.origin);
    while (url.pathname !== '/auth/oidc/callback') {
      const { headers, text } = await this.send(url.href);
      if (!headers.location) throw new Error(`${url} answered: ${text}`);
      url = new URL(headers.location, url);
    }
    return url.href;
  }
}
