/** Pieces of markup that several pages use. */
import { shellWords } from '../../services/base/shell-words.ts';
import { quantity } from '../../services/base/units.ts';
import { sanitizeText } from '../terminal/sanitize.ts';
import { type Content, type Html, html } from './html.ts';

const LINES_UNFOLDED_MAX = 5;

/** Each state has a symbol and a word beside its colour. */
export const SYMBOLS = {
  done: '✓',
  failed: '✕',
  running: '▸',
  waiting: '…',
  stale: '!',
  missing: '○',
  unknown: '?',
  skipped: '»',
  stopped: '■',
} as const;
export type State = keyof typeof SYMBOLS;

export const badge = (state: State, text: string = state): Html =>
  html`<span class="badge ${state}"><span aria-hidden="true">${SYMBOLS[state]}</span> ${text}</span>`;

/** Makes the browser load the section again every few seconds. */
export const LIVE: Html = html`<span hidden data-live></span>`;

/** Shows `content` until the browser has loaded the section at `url`. */
export const pending = (url: string, content: Content): Html => html`<div data-src="${url}" aria-busy="true">${content}</div>`;

export const link = (url: string, content: Content): Html => html`<a href="${url}">${content}</a>`;
export const heading = (text: string): Html => html`<h2>${text}</h2>`;
export const hint = (...content: Content[]): Html => html`<p class="hint">${content}</p>`;
export const warning = (text: string): Html => html`<p class="warning">${text}</p>`;
export const command = (...args: string[]): Html => html`<code class="command">feitian ${shellWords(args)}</code>`;
export const textBlock = (text: string, kind = ''): Html => html`<pre class="${kind}">${sanitizeText(text)}</pre>`;
export const inRow = (...items: Content[]): Html => html`<div class="row">${items}</div>`;
export const lines = (items: readonly Content[]): Html[] => items.map((item) => html`<div>${item}</div>`);
/** Many lines are folded, so that they don't fill the screen. */
export const folded = (items: readonly Content[], noun: string): Content =>
  items.length <= LINES_UNFOLDED_MAX
    ? lines(items)
    : html`<details><summary>${quantity(items.length, noun)}</summary>${lines(items)}</details>`;
export const shorten = (text: string, lengthMax: number): string => (text.length > lengthMax ? `${text.slice(0, lengthMax - 1)}…` : text);

/** A box that scrolls, also by keyboard, if its content is too wide. */
export const scrolling = (label: string, content: Content): Html =>
  html`<div class="scroll" tabindex="0" role="group" aria-label="${label}">${content}</div>`;

export function table(label: string, titles: readonly Content[], rows: readonly (readonly Content[])[]): Content {
  const body = rows.map((cells) => html`<tr>${cells.map((cell) => html`<td>${cell}</td>`)}</tr>`);
  const head = titles.map((title) => html`<th scope="col">${title}</th>`);
  return rows.length > 0 && scrolling(label, html`<table><thead><tr>${head}</tr></thead><tbody>${body}</tbody></table>`);
}

/** Long text in a table, whose other cells don't wrap. */
export const prose = (content: Content): Html => html`<div class="prose">${content}</div>`;

/** Leaves out the facts that have no value. */
export const facts = (values: Record<string, Content>): Html =>
  html`<dl>${Object.entries(values).map(([name, value]) => html`${value}`.text !== '' && html`<div><dt>${name}</dt><dd>${value}</dd></div>`)}</dl>`;

export const hiddenFields = (values: Record<string, string | undefined>): Content =>
  Object.entries(values).map(([name, value]) => value !== undefined && html`<input type="hidden" name="${name}" value="${value}">`);
