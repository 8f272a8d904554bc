/** The attempts of a job by node over time, and the reasons of retries, backup attempts and skipped tasks. */

import { append } from '../../../services/base/append.ts';
import type { Decision, JobProgress } from '../../../services/fuxi/progress-contract.ts';
import { describeWaitCause } from '../../../services/fuxi/wait-contract.ts';
import { hasFailedChecks } from '../../operations/failed-checks.ts';
import { type TracedAttempt, traceJob } from '../../operations/job-trace.ts';
import { formatCount, formatMs, quantity } from '../../terminal/units.ts';
import type { Query, Viewer } from '../contract.ts';
import { type Content, type Html, html } from '../html.ts';
import { badge, command, heading, hint, inRow, link, prose, SYMBOLS, shorten, table } from '../widgets.ts';
import type { Run } from './run.ts';

/** More bars than this would be thinner than a pixel, and their histories take seconds to read. */
const INSTANCES_MAX = 5_000;
const LANE_HEIGHT = 24;
/** The characters of labels that fit a row of a wide window. */
const ROW_CHARACTERS = 180;

export async function renderAttempts({ client }: Viewer, run: Run, { task }: Query): Promise<Content> {
  const { progress, plan, decisions = [] } = (await run.overview()) ?? {};
  if (!progress || !plan?.order.length) return undefined;
  const { workflowId: id, runId, startTime } = run.described;
  const instances = Object.entries(progress.tasks).reduce((sum, [name, each]) => sum + (name === (task ?? name) ? each.instances : 0), 0);
  const attempts = instances > INSTANCES_MAX ? undefined : await traceJob(client, id, runId, task);
  const advice = `${task ? 'Use' : 'Choose a task, or use'} `;
  return [
    inRow(heading(task ? `Attempts of ${task}` : 'Attempts'), task && link(run.url({}, 'attempts'), 'Show all tasks')),
    attempts
      ? drawTimeline(
          run,
          attempts.map((each) => withFailedChecks(each, progress)),
        )
      : hint(`${quantity(instances, 'instance')} are too many to draw here. ${advice}`, command('job', 'trace', id)),
    decisionTable(
      // The graph has a mark for passed checks.
      decisions.filter((each) => (task === undefined ? each.rule !== 'checks' : each.task === task)),
      startTime.getTime(),
    ),
  ];
}

function withFailedChecks(attempt: TracedAttempt, progress: JobProgress): TracedAttempt {
  if (attempt.outcome !== 'done' || !hasFailedChecks(progress, attempt.task)) return attempt;
  return { ...attempt, outcome: 'failed', message: 'the checks have failed' };
}

/** A reason quotes the end of the log, which has a section of its own. */
const withoutLog = (reason: string): string => reason.replace(/\n.*(?=; \d+ of \d+ failures)/s, '');

const decisionTable = (decisions: readonly Decision[], startMs: number): Content =>
  table(
    'Decisions',
    ['When', 'Task', 'Decision', 'Why'],
    decisions.map(({ atMs, task, rule, because }) => [
      `after ${formatMs(atMs - startMs)}`,
      task,
      rule.replaceAll('-', ' '),
      prose(shorten(withoutLog(because), 400)),
    ]),
  );

function drawTimeline(run: Run, attempts: readonly TracedAttempt[]): Content {
  if (attempts.length === 0) return hint(run.isOpen ? 'No attempt has started yet.' : 'No attempt has run.');
  const [fromMs, untilMs] = [run.described.startTime.getTime(), run.described.closeTime?.getTime() ?? Date.now()];
  const percentOf = (ms: number): string => `${Math.max(0.15, (100 * ms) / (untilMs - fromMs)).toFixed(2)}%`;
  const byNode = new Map<string, TracedAttempt[]>();
  for (const each of attempts.toSorted((a, b) => a.startMs - b.startMs)) append(byNode, each.node, each);
  const rows = [...byNode.keys()].sort(new Intl.Collator('en', { numeric: true }).compare).map((node) => {
    const laneEnds: number[] = [];
    const bars = byNode.get(node)!.map((attempt) => {
      const { startMs, endMs = untilMs } = attempt;
      const free = laneEnds.findIndex((ms) => ms <= startMs);
      const lane = free < 0 ? laneEnds.length : free;
      laneEnds[lane] = endMs;
      // The inner <svg> clips the label to its bar.
      return html`<svg x="${percentOf(startMs - fromMs)}" y="${lane * LANE_HEIGHT + 2}" width="${percentOf(endMs - startMs)}" height="${LANE_HEIGHT - 4}">${drawBar(run, attempt, endMs - startMs, untilMs - fromMs)}</svg>`;
    });
    return html`<span>${node}</span><svg height="${laneEnds.length * LANE_HEIGHT}" role="group" aria-label="Attempts on ${node}">${bars}</svg>`;
  });
  const ticks = [0, 0.5, 1].map((share) => html`<span>${formatMs(share * (untilMs - fromMs))}</span>`);
  const counts = (['done', 'running', 'failed', 'stopped'] as const).map((state) => {
    const { length } = attempts.filter((attempt) => stateOf(run, attempt) === state);
    return length > 0 && badge(state, `${formatCount(length)} ${state}`);
  });
  const backups = attempts.filter(({ backup }) => backup).length;
  const waitKinds = new Set(attempts.flatMap(({ waits = [] }) => waits.map(({ kind }) => kind)));
  return [
    html`<div class="timeline">${rows}<span></span><div class="ticks hint">${ticks}</div></div>`,
    inRow(
      counts,
      backups > 0 && html`<span class="badge backup">${quantity(backups, 'backup attempt')}</span>`,
      [...waitKinds].map((kind) => html`<span class="badge wait">waiting for ${describeWaitCause({ kind })}</span>`),
    ),
  ];
}

const stateOf = ({ isOpen }: Run, { outcome }: TracedAttempt) =>
  outcome === 'killed' || (outcome === 'running' && !isOpen) ? 'stopped' : outcome;

function drawBar(run: Run, traced: TracedAttempt, tookMs: number, spanMs: number): Html {
  const { task, instance, attempt, backup, message = '' } = traced;
  const state = stateOf(run, traced);
  const name = `${task} #${instance}${backup ? ', backup' : attempt > 1 ? `, attempt ${attempt}` : ''}`;
  const room = Math.floor((ROW_CHARACTERS * tookMs) / spanMs) - 3;
  const percentOf = (ms: number): string => `${((100 * ms) / Math.max(1, tookMs)).toFixed(2)}%`;
  const waits = (traced.waits ?? []).map((wait) => {
    const waitedMs = (wait.endMs ?? traced.startMs + tookMs) - wait.startMs;
    return html`<rect class="wait" x="${percentOf(wait.startMs - traced.startMs)}" width="${percentOf(waitedMs)}" height="100%"><title>${name}: waits for ${describeWaitCause(wait)}, ${formatMs(waitedMs)}</title></rect>`;
  });
  // The Tab key stops only at the unusual ones among thousands of bars.
  return html`<a href="${run.url({ task, instance, attempt }, 'logs')}" class="${state} ${backup && 'backup'}" tabindex="${state === 'done' && attempt === 1 ? -1 : 0}">
<title>${name}: ${state}, ${formatMs(tookMs)}\n${shorten(message, 300)}</title><rect width="100%" height="100%" rx="3"/>${waits}<text x="4" y="14">${SYMBOLS[state]} ${room > 3 && shorten(name, room)}</text></a>`;
}
