/**
 * A button sends two requests. The first gets a proposal. The second confirms it by its hash: the proposal is made again, and carried out if it is
 * the same. So the server keeps no state, and any gate can answer.
 */

import { createHash, randomUUID } from 'node:crypto';
import { z } from 'zod';
import { describeError } from '../../terminal/action.ts';
import type { Query, Viewer } from '../contract.ts';
import { type Content, html } from '../html.ts';
import { json, type Reply, type WebRequest } from '../http.ts';
import { type PagesHost, withViewer } from '../viewer.ts';
import { heading, warning } from '../widgets.ts';
import { actorOf, type LoggedIn } from './actor.ts';
import { ACTIONS_ROUTE, actionForm, button } from './button.ts';
import { cancel } from './cancel.ts';
import type { Action, ActionName, Actor } from './contract.ts';
import { diff } from './diff.ts';
import { promote } from './promote.ts';
import { repair } from './repair.ts';
import { retry } from './retry.ts';
import { run } from './run.ts';
import { undo } from './undo.ts';

const ACTIONS: Record<ActionName, Action> = { retry, cancel, run, repair, diff, promote, undo };
const BODY_BYTES_MAX = 1 << 20;

const bodySchema = z.object({ confirmed: z.string().optional(), requestId: z.uuid().optional() }).catchall(z.string());

type Answer = { markup: string } | { url: string };

/** @param loggedIn is given behind the gate */
export async function serveAction(host: PagesHost, request: WebRequest, loggedIn?: LoggedIn): Promise<Reply> {
  if (request.method !== 'POST') return { status: 405, headers: { allow: 'POST' } };
  if (!isFromOwnPage(request)) return { status: 403, body: 'This request did not come from one of the pages.\n' };
  const name = request.url.pathname.slice(ACTIONS_ROUTE.length);
  if (!isActionName(name)) return { status: 404 };
  const body = await request
    .text(BODY_BYTES_MAX)
    .then((text) => bodySchema.parse(JSON.parse(text)))
    .catch(() => undefined);
  if (!body) return { status: 400 };
  try {
    const act = (viewer: Viewer) => answer(name, actorOf(host, viewer, loggedIn, request.address, body.requestId), body);
    return json(await withViewer(host, loggedIn, request.signal, act));
  } catch (error) {
    return json(shown(warning(describeError(error))));
  }
}

/** Another port of this host is another origin. A form can't send JSON, and a foreign script would need a preflight, which is refused. */
function isFromOwnPage({ headers }: WebRequest): boolean {
  const { origin, 'sec-fetch-site': site = 'same-origin', 'content-type': type } = headers;
  const host = headers[':authority'] ?? headers.host;
  return (origin === `http://${host}` || origin === `https://${host}`) && site === 'same-origin' && type === 'application/json';
}

async function answer(name: ActionName, actor: Actor, { confirmed, requestId, ...fields }: Query): Promise<Answer> {
  const { title, inputs, propose } = await ACTIONS[name](actor, fields);
  const dialog = (...proposal: Content[]): Answer =>
    shown([
      heading(title),
      inputs && actionForm(name, html`${inputs}<button>Preview</button>`),
      html`<div class="proposal">${proposal}</div>`,
    ]);
  try {
    const { content, confirmation } = await propose();
    if (!confirmation) return dialog(content);
    const hash = createHash('sha256').update(JSON.stringify(confirmation.basis)).digest('base64url');
    if (requestId && confirmed === hash) return { url: await confirmation.carryOut(requestId) };
    return dialog(
      confirmed && warning('Something has changed since the preview, so this click did nothing. Here is what would happen now.'),
      content,
      button(name, confirmation.label, { ...fields, confirmed: hash, requestId: randomUUID() }),
    );
  } catch (error) {
    return dialog(warning(describeError(error)));
  }
}

const isActionName = (name: string): name is ActionName => Object.hasOwn(ACTIONS, name);
const shown = (content: Content): Answer => ({ markup: html`${content}`.text });
