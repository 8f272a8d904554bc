/** Shows a window of one attempt's log, or searches the logs of a task or job. */

import { stripVTControlCharacters } from 'node:util';
import { pageUrl } from '../../../services/base/page-links.ts';
import { byRelevance } from '../../../services/fuxi/core/node/attempt-order.ts';
import { type ListedAttempt, listAttempts, readLog } from '../../operations/attempt-logs.ts';
import { jobDocumentOf } from '../../operations/existing-job.ts';
import { sanitizeText } from '../../terminal/sanitize.ts';
import { formatBytes, formatCount, quantity } from '../../terminal/units.ts';
import type { Query, Viewer } from '../contract.ts';
import { type Content, html } from '../html.ts';
import { badge, command, heading, hiddenFields, hint, inRow, link, prose, table, warning } from '../widgets.ts';
import { findLines, OVERLAP_BYTES, patternOf, WINDOW_BYTES, wholeLines } from './log-text.ts';
import type { Run } from './run.ts';

const LISTED_MAX = 12;
const MATCHES_MAX = 200;
const [SEARCHED_LOGS_MAX, SEARCHED_BYTES_MAX] = [500, 64 * 2 ** 20];

const nameOf = ({ task, instance, attempt }: ListedAttempt): string => `${task} #${instance}, attempt ${attempt}`;
const keyOf = ({ task, instance, attempt }: ListedAttempt) => ({ task, instance, attempt });

export async function renderLogs(viewer: Viewer, run: Run, query: Query): Promise<Content> {
  const { workflowId: id, runId } = run.described;
  const { task, instance, attempt, search } = query;
  const { attempts, silent, omittedLogs } = await listAttempts(viewer, { runId, task, limit: SEARCHED_LOGS_MAX });
  const logs = attempts.filter(({ logBytes }) => logBytes > 0).sort(byRelevance);
  const total = logs.length + omittedLogs;
  const isNamed = (each: ListedAttempt): boolean => `${each.instance}` === instance && `${each.attempt}` === attempt;
  let chosen = instance === undefined ? logs[0] : attempts.find(isNamed);
  if (attempts.length >= SEARCHED_LOGS_MAX && /^\d{1,9}$/.test(instance ?? ''))
    chosen ??= (await listAttempts(viewer, { runId, task, instance: Number(instance) })).attempts.find(isNamed);
  const isSearch = search !== undefined && instance === undefined && logs.length > 0;
  const isListed = instance === undefined ? attempts.length > 0 : chosen !== undefined;
  const nothing = isListed
    ? 'Nothing was logged. A log has what a program prints, except for the output of its task.'
    : await whyNotListed(viewer, run, task);
  return [
    inRow(heading(task ? `Logs of ${task}` : 'Logs'), task && link(run.url({ search }, 'logs'), 'Show all tasks')),
    silent.length > 0 && warning(`Logs may be missing, because these nodes do not answer: ${silent.join(', ')}`),
    logs.length > 0 &&
      html`<form action="${pageUrl('job')}#logs" role="search">${hiddenFields({ id, run: runId, task })}
<input type="search" name="search" value="${search}" maxlength="200" aria-label="Search the logs" placeholder="Search the logs"><button>Search</button></form>`,
    isSearch
      ? await searchLogs(viewer, run, logs, total, search)
      : [listOf(run, logs, total, chosen), chosen?.logBytes ? await showLog(viewer, run, chosen, query) : hint(nothing)],
  ];
}

async function whyNotListed({ client }: Viewer, { described, overview }: Run, task: string | undefined): Promise<string> {
  const { progress, plan } = (await overview()) ?? {};
  if (plan?.order.length === 0) return 'Each step of the pipeline has its own logs.';
  if ((await jobDocumentOf(client, described)).promotes) return 'Its trial has the logs of the tasks that made the outputs.';
  const mayHaveRun = Object.entries(progress?.tasks ?? {}).some(
    ([name, { done, skipped = 0, failedAttempts }]) => name === (task ?? name) && done + failedAttempts > skipped,
  );
  return mayHaveRun ? 'No running node has this log. A log stays on its node for 7 days.' : 'There is no log.';
}

const listOf = (run: Run, logs: readonly ListedAttempt[], total: number, chosen: ListedAttempt | undefined): Content =>
  logs.some((each) => each !== chosen) &&
  inRow(
    logs.slice(0, LISTED_MAX).map((each) => {
      const label = badge(each.state === 'killed' ? 'stopped' : each.state, nameOf(each));
      return html`<a href="${run.url(keyOf(each), 'logs')}" aria-current="${`${each === chosen}`}" title="${each.state}">${label}</a>`;
    }),
    total > LISTED_MAX &&
      hint(`and ${formatCount(total - LISTED_MAX)} more; choose one above, or use `, command('job', 'logs', run.described.workflowId)),
  );

async function showLog(viewer: Viewer, run: Run, attempt: ListedAttempt, { offset, search }: Query): Promise<Content> {
  const { logBytes, node, state } = attempt;
  const lastOffset = Math.max(0, logBytes - WINDOW_BYTES);
  const from = /^\d+$/.test(offset ?? '') ? Math.min(Number(offset), lastOffset) : lastOffset;
  const { start, end, text } = wholeLines(await readLog(viewer, attempt, from, WINDOW_BYTES), from, logBytes);
  const to = (label: string, at?: number): Content =>
    link(run.url({ ...keyOf(attempt), search, offset: at && Math.max(0, at) }, 'logs'), label);
  return [
    html`<pre class="log scroll" tabindex="0" role="group" aria-label="Log" ${offset === undefined && 'data-follow'}>${highlight(text, search)}</pre>`,
    inRow(
      hint(
        `${nameOf(attempt)} on ${node}: ${state}, ${formatBytes(logBytes)}`,
        lastOffset > 0 && `; bytes ${formatCount(start)} to ${formatCount(end)}`,
      ),
      start > 0 && [to('Start', 0), to('Earlier', start - WINDOW_BYTES + OVERLAP_BYTES)],
      end < logBytes && [to('Later', end - OVERLAP_BYTES), to('End')],
    ),
  ];
}

function highlight(raw: string, search: string | undefined): Content {
  const text = sanitizeText(stripVTControlCharacters(raw).replaceAll(/\r\n?/g, '\n'));
  return search === undefined ? text : text.split(patternOf(search)).map((part, i) => (i % 2 === 1 ? html`<mark>${part}</mark>` : part));
}

async function searchLogs(viewer: Viewer, run: Run, logs: readonly ListedAttempt[], total: number, search: string): Promise<Content> {
  const rows: Content[][] = [];
  let [searched, bytes] = [0, 0];
  while (searched < Math.min(logs.length, SEARCHED_LOGS_MAX) && bytes < SEARCHED_BYTES_MAX && rows.length < MATCHES_MAX) {
    viewer.signal.throwIfAborted();
    const attempt = logs[searched++]!;
    bytes += attempt.logBytes;
    for (const { line, offset, text } of findLines(await readLog(viewer, attempt), search)) {
      const url = run.url({ ...keyOf(attempt), search, offset: Math.max(0, offset - OVERLAP_BYTES) }, 'logs');
      if (rows.push([nameOf(attempt), link(url, formatCount(line)), prose(html`<code>${highlight(text, search)}</code>`)]) === MATCHES_MAX)
        break;
    }
  }
  const isPartial = searched < total || rows.length === MATCHES_MAX;
  return [
    hint(`${quantity(rows.length, 'line')} found in ${quantity(searched, 'log')}.`),
    isPartial && hint('The search stopped there. Get all logs with ', command('job', 'logs', run.described.workflowId)),
    table('Matches', ['Attempt', 'Line', 'Text'], rows),
  ];
}
