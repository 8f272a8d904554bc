import { readFile } from 'node:fs/promises';
import { historyFromJSON } from '@temporalio/common/proto-utils';
import { expect, test } from 'vitest';
import { BARS_MAX, tracePage } from '../../infra/cli/fuxi/trace-page.ts';
import { attemptsIn, type HistoryEvent, type TracedAttempt } from '../../infra/operations/job-trace.ts';

const attempt: TracedAttempt = {
  task: 'map',
  instance: 0,
  attempt: 1,
  backup: false,
  node: 'node-1',
  container: 'c1',
  startMs: 0,
  endMs: 5,
  outcome: 'done',
};
const trace = { id: 'job', status: 'completed', startedAtMs: 0, endedAtMs: 10, attempts: [attempt], decisions: [] };

test('the attempts of a job are in its history, with their nodes, times and failures', async () => {
  const stored = JSON.parse(await readFile(new URL('../fixtures/older-runs/fuxi-job-tasks-in-job.json', import.meta.url), 'utf8'));
  const attempts = attemptsIn(historyFromJSON(stored).events as HistoryEvent[]);
  const ended = attempts.filter(({ outcome }) => outcome === 'done').map(({ task, instance }) => `${task} ${instance}`);
  expect([...new Set(ended)].sort()).toEqual(['map 0', 'map 1', 'map 2', 'reduce 0', 'reduce 1']);
  expect(attempts.find(({ outcome }) => outcome === 'done')!.read).toEqual({ bytes: expect.any(Number), records: expect.any(Number) });
  expect(attempts.filter(({ outcome }) => outcome === 'failed')).toEqual([
    expect.objectContaining({
      task: 'map',
      instance: 1,
      attempt: 1,
      node: expect.stringMatching(/^node-\d$/),
      message: expect.stringContaining('exit code 3'),
    }),
  ]);
  for (const { startMs, endMs } of attempts) expect(endMs).toBeGreaterThanOrEqual(startMs);
});

test('an attempt on a dead node has failed when the workflow loses its container', async () => {
  const stored = JSON.parse(await readFile(new URL('../histories/fuxi-job-dead-and-slow-node.json', import.meta.url), 'utf8'));
  const events = historyFromJSON(stored).events as HistoryEvent[];
  // The activity has never ended, so its start is known only as that of a pending activity.
  const scheduled = events.find(({ activityTaskScheduledEventAttributes: activity }) =>
    `${activity?.input?.payloads?.[0]?.data}`.includes('"node":"node-1"'),
  )!;
  const started = { eventTime: scheduled.eventTime, activityTaskStartedEventAttributes: { scheduledEventId: scheduled.eventId } };
  const attempts = attemptsIn([...events, started as HistoryEvent]);
  const lost = attempts.find(({ node }) => node === 'node-1')!;
  expect(lost).toMatchObject({ outcome: 'failed', message: expect.stringContaining('node-1 failed') });
  const retry = attempts.find(({ task, instance, attempt }) => task === lost.task && instance === lost.instance && attempt === 2)!;
  expect(lost.endMs).toBeLessThanOrEqual(retry.startMs);
});

test('a job that published its output has an activity without a result', async () => {
  const stored = JSON.parse(await readFile(new URL('../fixtures/older-runs/fuxi-job-outputs.json', import.meta.url), 'utf8'));
  expect(JSON.stringify(stored)).toContain('publishJob');
  expect(attemptsIn(historyFromJSON(stored).events as HistoryEvent[]).length).toBeGreaterThan(2);
});

test('what users wrote stays text in the page', () => {
  const nasty = '<script>alert("1")</script>';
  const failed: TracedAttempt = { ...attempt, task: nasty, outcome: 'failed', message: nasty };
  const page = tracePage({ ...trace, id: nasty, attempts: [failed], decisions: [{ atMs: 1, task: nasty, rule: 'retry', because: nasty }] });
  expect(page).not.toContain('<script>');
  expect(page.split('&lt;script&gt;').length).toBeGreaterThan(5);
});

test('a page says what it leaves out', () => {
  const page = tracePage({ ...trace, attempts: Array(BARS_MAX + 1).fill(attempt), decisions: undefined });
  expect(page).toContain('20,001 attempts; the first 20,000 are shown');
  expect(page.match(/<rect/g)).toHaveLength(BARS_MAX);
  expect(page).toContain('No worker answered');
});
