/** Gets pages and files from Temporal's UI server. That server calls Temporal without any checks, so it only gets paths that can't be its API. */
import { request as get } from 'undici';
import { STATUS } from '../../errors.ts';
import { json, type Reply, type WebRequest } from '../../pages/http.ts';
import { GateError } from '../../temporal/gate-contract.ts';
import { REFUSAL_SCRIPT } from './refusal-script.ts';

/** No segment has an escape or starts with a dot. */
const STATIC_FILE = /^\/(favicon\.ico|(_app|css|codemirror|i18n)(\/[\w-][\w.-]*)+)$/;
/** The policy keeps scripts in users' Markdown from running. */
const COPIED_HEADERS = ['content-type', 'content-encoding', 'content-security-policy'];

async function fetchFrom(ui: string | undefined, path: string, signal: AbortSignal, encodings = 'identity'): Promise<Reply> {
  if (!ui)
    throw new GateError(STATUS.Unimplemented, "This gate has no Web UI. Set FEITIAN_TEMPORAL_UI to the address of Temporal's UI server.");
  try {
    const { statusCode, headers, body } = await get(new URL(path, ui), { signal, headers: { 'accept-encoding': encodings } });
    const copied = Object.entries(headers).filter(([name]) => COPIED_HEADERS.includes(name));
    return { status: statusCode, headers: Object.fromEntries(copied), body: Buffer.from(await body.arrayBuffer()) };
  } catch {
    throw new GateError(STATUS.Unavailable, "Temporal's UI server does not answer. Try again, or look at `feitian status`.");
  }
}

/** The UI is a single page, which every address gets that is not a file or rendered Markdown. */
export async function uiFile(ui: string | undefined, { url: { pathname, search }, headers, signal }: WebRequest): Promise<Reply> {
  if (pathname === '/render') return await fetchFrom(ui, `/render${search}`, signal);
  if (STATIC_FILE.test(pathname)) {
    const file = await fetchFrom(ui, pathname, signal, headers['accept-encoding']?.toString());
    if (file.status !== 200 || !pathname.startsWith('/_app/immutable/')) return file;
    return { ...file, headers: { ...file.headers, 'cache-control': 'private, max-age=31536000, immutable' } };
  }
  const page = await fetchFrom(ui, '/', signal);
  // The page's content security policy is a meta element, which applies only to what follows it.
  const body = String(page.body).replace('<head>', () => `<head><script>${REFUSAL_SCRIPT}</script>`);
  return { ...page, headers: { ...page.headers, 'content-type': 'text/html; charset=utf-8' }, body };
}

/** With `Auth`, the UI sends the session's token, shows the user, offers to log out, and goes to /auth/sso for a login. */
export async function uiSettings(ui: string | undefined, signal: AbortSignal): Promise<Reply> {
  const { body } = await fetchFrom(ui, '/api/v1/settings', signal);
  return json({ ...JSON.parse(String(body)), Auth: { Enabled: true, Options: null, RedirectToProvider: true } });
}
