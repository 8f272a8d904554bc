/** The routes that start and end a session. */
import { type AuditLog, LOGIN } from '../../../services/audit/contract.ts';
import { messageOf, tryOr } from '../../../services/base/errors.ts';
import { MINUTE_MS } from '../../../services/base/units.ts';
import { STATUS } from '../../errors.ts';
import { assertSameOrigin, httpStatusOf, type Reply, redirect, type WebRequest, withCookies } from '../../pages/http.ts';
import type { WebSettings } from '../../roles/gate-web-settings.ts';
import { type Gate, type GateCaller, GateError } from '../../temporal/gate-contract.ts';
import { createOidcProvider, type OidcChecks, type OidcProvider } from './oidc.ts';
import { loggedInPage, loginPage } from './pages.ts';
import { createSealedCookie } from './sealed-cookie.ts';
import type { Sessions } from './sessions.ts';

export interface LoginOptions {
  cluster: string;
  settings: WebSettings;
  audit?: AuditLog | undefined;
}

type Route = (request: WebRequest) => Reply | Promise<Reply>;

const CALLBACK_ROUTE = '/auth/oidc/callback';
/** The time that a person has at the provider. */
const OIDC_TTL_MS = 15 * MINUTE_MS;
const FORM_BYTES_MAX = 16_384;
/** A longer address would not fit into a cookie's 4 KiB. */
const OIDC_TARGET_LENGTH_MAX = 2_000;

/** The path to open after the login. It never leads to another origin, or back to a login. */
export function targetOf(url: URL): string {
  const target = tryOr(() => new URL(url.searchParams.get('returnUrl') ?? '/', url), undefined);
  return target?.origin === url.origin && /^\/(?!\/|login|auth\/)/.test(target.pathname) ? target.pathname + target.search : '/';
}

/** @returns the routes by `VERB /path` */
export function createLoginRoutes(
  gate: Gate,
  sessions: Sessions,
  { cluster, settings, audit }: LoginOptions,
  now: () => number,
): Map<string, Route> {
  const oidc = createOidcProvider(settings);
  const pending = createSealedCookie<{ checks: OidcChecks; target: string }>(gate.secret, 'oidc', OIDC_TTL_MS, now);

  function form(target: string, error?: unknown): Reply {
    if (error !== undefined && !(error instanceof GateError)) throw error;
    return loginPage({ cluster, target, provider: oidc?.host }, error && httpStatusOf(error), error?.message);
  }

  function startSession({ name, stamp: { accessKeyId } }: GateCaller, target: string): Reply {
    if (!accessKeyId) throw new GateError(STATUS.Unauthenticated, 'The Web UI needs an access key, as ID:SECRET.');
    const { cookie, token } = sessions.start(accessKeyId);
    return withCookies(loggedInPage(name.replace(/^user\//, ''), token, target), cookie, pending.clear());
  }

  async function logInWithKey(request: WebRequest): Promise<Reply> {
    assertSameOrigin(request);
    const target = targetOf(request.url);
    try {
      const key = new URLSearchParams(await request.text(FORM_BYTES_MAX)).get('key') ?? '';
      return startSession(await gate.logIn(key.trim(), request.address), target);
    } catch (error) {
      return form(target, error);
    }
  }

  async function beginOidc(provider: OidcProvider, { url }: WebRequest): Promise<Reply> {
    const target = targetOf(url);
    try {
      const { location, checks } = await provider.begin(new URL(CALLBACK_ROUTE, url));
      return withCookies(redirect(location), pending.set({ checks, target: target.length > OIDC_TARGET_LENGTH_MAX ? '/' : target }));
    } catch (error) {
      return form(target, error);
    }
  }

  async function finishOidc(provider: OidcProvider, request: WebRequest): Promise<Reply> {
    const { address, url } = request;
    const { checks, target = '/' } = pending.read(request) ?? {};
    const access = { action: LOGIN, resource: settings.oidcIssuer };
    try {
      if (!checks) throw new GateError(STATUS.Unauthenticated, 'This login has expired, or began in another browser. Try again.');
      const { email, isVerified } = await provider.finish(url, checks);
      const hint = isVerified === undefined ? ' It must send the claim email_verified, or xms_edov if it is Microsoft Entra.' : '';
      if (!isVerified) throw new GateError(STATUS.Unauthenticated, `${provider.host} has not verified the address ${email}.${hint}`);
      const caller = await gate.callerOfKey(await keyOfMember(gate, email), address);
      audit?.record('temporal', caller.actor, access);
      return startSession(caller, target);
    } catch (error) {
      audit?.record('temporal', { address }, { ...access, refusal: messageOf(error) });
      return form(target, error);
    }
  }

  function logOut(request: WebRequest): Reply {
    assertSameOrigin(request);
    return withCookies(redirect('/login'), sessions.end());
  }

  const routes = new Map<string, Route>([
    ['GET /login', ({ url }) => form(targetOf(url))],
    ['POST /login', logInWithKey],
    // Temporal's UI uses the next three.
    ['GET /auth/sso', ({ url }) => redirect(`/login${url.search}`)],
    ['GET /auth/refresh', () => ({ status: 401 })],
    ['GET /auth/logout', logOut],
  ]);
  if (oidc) {
    routes.set('GET /auth/oidc', (request) => beginOidc(oidc, request));
    routes.set(`GET ${CALLBACK_ROUTE}`, (request) => finishOidc(oidc, request));
  }
  return routes;
}

async function keyOfMember(gate: Gate, email: string): Promise<string> {
  // Only ASCII is folded, or the Kelvin sign in one address would match the k in another.
  const lowercase = email.replaceAll(/[A-Z]/g, (letter) => letter.toLowerCase());
  const accessKeyId = email.includes('@') && ((await gate.keyOfUser(email)) ?? (await gate.keyOfUser(lowercase)));
  if (accessKeyId) return accessKeyId;
  throw new GateError(STATUS.PermissionDenied, `${email} is not a member of a team. Ask your administrator for a key with this name.`);
}
