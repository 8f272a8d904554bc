import { PAGES_ROUTE, type PageName, pageUrl } from '../../services/base/page-links.ts';
import { type Content, type Html, html } from './html.ts';

const MENU = [
  ['overview', 'Overview'],
  ['calendar', 'Calendar'],
  ['data', 'Data'],
] as const;

export const frame = (current: PageName | undefined, title: string, content: Content): Html => html`<!doctype html>
<html lang="en">
<meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
<title>${title} · Feitian</title>
<link rel="icon" href="${PAGES_ROUTE}/icon.svg"><link rel="stylesheet" href="${PAGES_ROUTE}/style.css">
<script type="module" src="${PAGES_ROUTE}/browser.js"></script><script type="module" src="${PAGES_ROUTE}/actions.js"></script>
<header><nav aria-label="Pages"><strong><img src="${PAGES_ROUTE}/icon.svg" alt="" width="22" height="22">Feitian</strong>
${MENU.map(([page, label]) => html`<a href="${pageUrl(page)}" aria-current="${page === current ? 'page' : 'false'}">${label}</a>`)}</nav></header>
<main>
<p id="offline" class="warning" role="alert" hidden>The cluster does not answer, so this page may be outdated. It keeps trying.</p>
<noscript><p class="warning">The buttons and some sections need JavaScript.</p></noscript>
<h1>${title}</h1>${content}
<footer class="hint">Times are in ${Intl.DateTimeFormat().resolvedOptions().timeZone}. The dates of a job are in its own time zone.</footer>
</main><dialog aria-label="What will happen"><div></div><p role="status" class="hint"></p><form method="dialog"><button>Close</button></form></dialog></html>`;
