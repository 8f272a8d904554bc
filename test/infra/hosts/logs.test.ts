import { appendFile, mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterAll, expect, it } from 'vitest';
import { type LogSource, mergeLogs } from '../../../infra/hosts/logs/merge.ts';
import { readLogPage } from '../../../infra/hosts/logs/read-page.ts';
import type { LogQuery } from '../../../services/hosts/logs-contract.ts';

const root = await mkdtemp(join(tmpdir(), 'feitian-test-logs-'));
afterAll(() => rm(root, { recursive: true }));

const START_MS = Date.UTC(2026, 0, 1);
const iso = (ms: number): string => new Date(START_MS + ms).toISOString();
/** As pino, Patroni, Postgres and Temporal write their lines. */
const FORMATS: ((time: string, text: string) => string)[] = [
  (time, msg) => JSON.stringify({ level: 30, time, msg }),
  (time, text) => `${time.replace('T', ' ').replace('.', ',')} INFO: ${text}`,
  (time, text) => `${time.replace('T', ' ').replace('Z', ' UTC')} [7] LOG:  ${text}`,
  (ts, msg) => JSON.stringify({ level: 'warn', ts, msg }),
];

async function hostsWithLogs(query: Partial<LogQuery> = {}) {
  const dir = await mkdtemp(join(root, 'run-'));
  const processOf = (role: string) => ({ worker: 'masters', shennong: 'masters' })[role];
  const sources = ['h1', 'h2'].map(
    (host): LogSource => ({ host, read: (cursor) => readLogPage(join(dir, host), { names: [], sinceMs: 0, ...query, cursor }, processOf) }),
  );
  for (const { host } of sources) await mkdir(join(dir, host));
  return { sources, write: (file: string, text: string) => appendFile(join(dir, file), `${text}\n`) };
}

async function textsOf(sources: LogSource[]): Promise<string[]> {
  const texts: string[] = [];
  for await (const { text } of mergeLogs(sources, { signal: new AbortController().signal, onSilent: expect.unreachable, onBack() {} }))
    texts.push(text);
  return texts;
}

it('yields each line once and by time, across hosts, rotated files and pages', async () => {
  const line = fc.tuple(
    fc.constantFrom('h1/a.log', 'h1/b.log', 'h2/a.log'),
    fc.constantFrom(...FORMATS),
    fc.constantFrom(0, 9, 30_000),
    fc.boolean(),
  );
  const property = fc.asyncProperty(
    fc.array(line, { minLength: 40, maxLength: 60 }),
    fc.nat(60),
    fc.nat(20),
    fc.boolean(),
    async (lines, rotated, since, isForJob) => {
      const { sources, write } = await hostsWithLogs({ sinceMs: START_MS + since, job: isForJob ? 'job-1' : undefined });
      const expected: string[] = [];
      for (const [ms, [file, format, length, isOfJob]] of lines.entries()) {
        const text = format(iso(ms), `${isOfJob ? 'job-1' : 'job-12'} ${'飞'.repeat(length)}`);
        await write(ms < rotated ? `${file}.1` : file, text);
        await write(file, '');
        if (ms >= since && (isOfJob || !isForJob)) expected.push(text);
      }
      expect(await textsOf(sources)).toEqual(expected);
    },
  );
  await fc.assert(property, { numRuns: 10 });
});

it('finds the lines of a role in the log that it shares, with those of the whole process', async () => {
  const { sources, write } = await hostsWithLogs({ names: ['worker'] });
  const lines = [
    ...['shennong', 'worker', 'worker+shennong'].map((role) => JSON.stringify({ level: 30, time: iso(0), pid: 7, role })),
    'out of memory',
  ];
  await write('h1/masters.log', lines.join('\n'));
  await write('h1/node.log', 'other');
  expect(await textsOf(sources)).toEqual(lines.slice(1));
});

it('follows the other hosts while one is frozen, and then yields what it has missed', async () => {
  const { sources, write } = await hostsWithLogs();
  let reach = async (): Promise<unknown> => undefined;
  const second: LogSource = { host: 'h2', read: (cursor) => reach().then(() => sources[1]!.read(cursor)) };
  let thaw = (): void => {};
  const events: string[] = [];
  const onSilent = (host: string): void => {
    events.push(`${host} silent`);
    reach = () => new Promise<void>((resolve) => (thaw = resolve));
  };
  const lines = mergeLogs([sources[0]!, second], {
    followMs: 1,
    signal: new AbortController().signal,
    onSilent,
    onBack: (host) => events.push(`${host} back`),
  });
  const next = async (): Promise<string> => (await lines.next()).value.text;
  await write('h2/a.log', 'before');
  expect(await next()).toBe('before');
  reach = () => Promise.reject(new Error('timeout'));
  await write('h2/a.log', 'missed');
  for (const text of ['one', 'two']) {
    await write('h1/a.log', text);
    expect(await next()).toBe(text);
  }
  reach = async () => undefined;
  thaw();
  expect(await next()).toBe('missed');
  expect(events).toEqual(['h2 silent', 'h2 back']);
});
