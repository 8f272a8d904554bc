import { createHash } from 'node:crypto';
import { escapeHtml } from '../../../services/base/escape-html.ts';
import type { Reply } from '../../pages/http.ts';

const STYLE = `
:root { color-scheme: light dark; --page: #f8fafc; --card: #fff; --text: #141414; --faint: #55607a; --line: #c9d2e3; --error: #b42318 }
@media (prefers-color-scheme: dark) { :root { --page: #141414; --card: #1e2027; --text: #f8fafc; --faint: #a3aec7; --line: #414a61; --error: #ff9c93 } }
* { box-sizing: border-box; margin: 0 }
body { min-height: 100vh; display: grid; place-items: center; background: var(--page); color: var(--text); font: 16px/1.5 system-ui, sans-serif }
main { width: min(27rem, 94vw); padding: 2rem; display: grid; gap: 1.25rem; background: var(--card); border: 1px solid var(--line); border-radius: 8px }
h1 { font-size: 1.5rem }
p { overflow-wrap: anywhere }
form { display: grid; gap: .5rem }
label { font-weight: 600 }
input, .button { width: 100%; padding: .6rem .75rem; font: inherit; color: inherit; background: none; border: 1px solid var(--line); border-radius: 6px }
.button { text-align: center; text-decoration: none; font-weight: 600; cursor: pointer }
button.button { margin-top: .5rem; color: #fff; background: #444ce7; border-color: #444ce7 }
.hint { color: var(--faint); font-size: .875rem }
[role=alert] { padding-left: .75rem; color: var(--error); border-left: 3px solid }
`;

/** `AuthUser` is where Temporal's UI keeps its user. */
const STORE_USER = `const { user, target } = document.currentScript.dataset; localStorage.AuthUser = user; location.replace(target);`;

const sourceOf = (text: string): string => `'sha256-${createHash('sha256').update(text).digest('base64')}'`;
const POLICY = `default-src 'none'; style-src ${sourceOf(STYLE)}; script-src ${sourceOf(STORE_USER)}; form-action 'self'; base-uri 'none'`;

const page = (status: number, title: string, content: string): Reply => ({
  status,
  headers: { 'content-type': 'text/html; charset=utf-8', 'content-security-policy': POLICY },
  body: `<!doctype html>
<html lang="en"><meta name="viewport" content="width=device-width, initial-scale=1"><title>${title} · Feitian</title><style>${STYLE}</style>
<main>${content}</main></html>`,
});

const alert = (message: string): string => `<p role="alert">${escapeHtml(message)}</p>`;

export interface LoginForm {
  cluster: string;
  /** The path to open after the login. */
  target: string;
  /** The host name of the OpenID Connect provider. */
  provider: string | undefined;
}

export function loginPage({ cluster, target, provider }: LoginForm, status = 200, problem?: string): Reply {
  const query = escapeHtml(`?returnUrl=${encodeURIComponent(target)}`);
  return page(
    status,
    'Log in',
    `<header><h1>Log in to Feitian</h1><p class="hint">Cluster ${escapeHtml(cluster)}</p></header>
${problem ? alert(problem) : ''}
<form method="post" action="/login${query}">
<label for="key">Access key</label>
<input id="key" name="key" type="password" placeholder="ID:SECRET" autocomplete="current-password" aria-describedby="hint" required autofocus>
<p id="hint" class="hint">Paste your <code>TEMPORAL_API_KEY</code>. If you have none, ask your administrator.</p>
<button class="button">Log in</button>
</form>
${provider ? `<a class="button" href="/auth/oidc${query}">Continue with ${escapeHtml(provider)}</a>` : ''}`,
  );
}

/** Gives the session's token to Temporal's UI, and opens `target`. */
export function loggedInPage(name: string, token: string, target: string): Reply {
  // The UI's menu shows `email`. It shows the name's initial if the picture fails to load.
  const user = JSON.stringify({ accessToken: token, name, email: name, picture: 'data:,' });
  const script = `<script data-user="${escapeHtml(user)}" data-target="${escapeHtml(target)}">${STORE_USER}</script>`;
  return page(
    200,
    'Logged in',
    `<p>You are logged in as ${escapeHtml(name)}.</p><noscript>The Web UI needs JavaScript.</noscript>${script}`,
  );
}

export const errorPage = (status: number, message: string): Reply =>
  page(status, 'Error', `<h1>Feitian</h1>${alert(message)}<a class="button" href="/">Open the Web UI</a>`);
