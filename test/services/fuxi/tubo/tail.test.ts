import { appendFileSync, mkdirSync, mkdtempSync, rmSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { LogCursor, TailRequest } from '../../../../services/fuxi/log-contract.ts';
import { AttemptLog, LOG_BEGINNING_BYTES, LOG_PART_BYTES } from '../../../../services/fuxi/runner/attempt-log.ts';
import { attemptIndexIn } from '../../../../services/fuxi/tubo/attempt-index.ts';
import { type AttemptRow, AttemptTable, logFile } from '../../../../services/fuxi/tubo/attempt-table.ts';
import type { LogAccess } from '../../../../services/fuxi/tubo/log-access.ts';
import { createTail } from '../../../../services/fuxi/tubo/ops/tail.ts';
import type { CallContext } from '../../../../services/kuafu/contract.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../../helpers/seeds.ts';

/** A node's attempts and logs, and a reader that collects them by instance. */
function openNode(mayRead: LogAccess = () => true) {
  const directory = mkdtempSync(join(tmpdir(), 'feitian-test-tail-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const logs = join(directory, 'logs');
  const start = () => {
    const table = new AttemptTable(attemptIndexIn(directory));
    return { table, tail: createTail(table, logs, mayRead) };
  };
  let tubo = start();
  let nowMs = 0;
  let cursor: LogCursor | undefined;
  const read = new Map<number, { text: string; missingBytes: number; skippedBytes: number; ends: number }>();
  const ask = (request: Partial<TailRequest> = {}) =>
    tubo.tail({ runId: 'run', cursor, waitMs: 0, bytesMax: 1_048_576, ...request }, {
      signal: new AbortController().signal,
    } as CallContext);
  const poll = async (request?: Partial<TailRequest>): Promise<boolean> => {
    const { body, attachment } = await ask(request);
    cursor = body.cursor;
    let offset = 0;
    for (const { instance, bytes, missingBytes, skippedBytes, isLast } of body.pieces) {
      const before = read.get(instance) ?? { text: '', missingBytes: 0, skippedBytes: 0, ends: 0 };
      read.set(instance, {
        text: before.text + (attachment as Buffer).toString('latin1', offset, (offset += bytes)),
        missingBytes: before.missingBytes + missingBytes,
        skippedBytes: before.skippedBytes + skippedBytes,
        ends: before.ends + Number(isLast),
      });
    }
    return body.hasMore;
  };
  return {
    directory,
    read,
    ask,
    poll,
    async drain(request?: Partial<TailRequest>) {
      while (await poll(request));
    },
    restart: () => void (tubo = start()),
    begin(instance: number, task = 't') {
      const { table } = tubo;
      const row = table.begin({ runId: 'run', task, instance, attempt: 1, startedAtMs: ++nowMs, owner: { user: 'ann', quotaGroup: 'a' } });
      const log = new AttemptLog(logFile(logs, row));
      const end = (state: Exclude<AttemptRow['state'], 'running'> = 'done'): void => {
        log.close();
        table.end(row, state);
      };
      return { print: (text: string) => log.write(Buffer.from(text)), end, close: () => log.close() };
    },
  };
}

test('a reader gets each byte once, whenever it asks, with lost replies and restarts of Tubo', async () => {
  for (let round = 0; round < seeds(40); round++) {
    const random = seededRandom(RUN_SEED + round);
    const node = openNode();
    const printed: string[] = [];
    const running = new Map<number, ReturnType<typeof node.begin>>();
    for (let step = 0; step < 100; step++) {
      const [instance, attempt] = [...running][random.int(running.size || 1)] ?? [];
      const action = random.int(20);
      if (action < 3 || !attempt) running.set(printed.length, node.begin(printed.push('') - 1));
      else if (action < 11) {
        const text = `${step} `.repeat(random.int(300));
        attempt.print(text);
        printed[instance!] += text;
      } else if (action < 14) {
        attempt.end((['done', 'failed', 'killed'] as const)[random.int(3)]);
        running.delete(instance!);
      } else if (action < 18) await node.poll({ bytesMax: 1 + random.int(2_000) });
      else if (action < 19) await node.ask();
      else {
        for (const each of running.values()) each.close();
        running.clear();
        node.restart();
      }
    }
    for (const each of running.values()) each.end();
    await node.drain();
    const expected = printed.flatMap((text, instance) => (text ? [[instance, { text, missingBytes: 0, skippedBytes: 0, ends: 1 }]] : []));
    expect(Object.fromEntries(node.read), `round ${round}`).toEqual(Object.fromEntries(expected));
  }
});

test('a request waits for an attempt that has not begun, until it prints', async () => {
  let hasBegun = false;
  const node = openNode(() => hasBegun);
  const polling = node.poll({ waitMs: 60_000 });
  const attempt = node.begin(0);
  hasBegun = true;
  attempt.print('hello\n');
  await polling;
  attempt.end();
  expect(node.read.get(0)).toMatchObject({ text: 'hello\n', ends: 0 });
});

test('a caller who may not read a run gets nothing, even with the cursor of another', async () => {
  let isAllowed = true;
  const node = openNode(() => isAllowed);
  const attempt = node.begin(0);
  await node.poll();
  attempt.print('private\n');
  attempt.end();
  isAllowed = false;
  await node.drain();
  expect(node.read.size).toBe(0);
});

test('attempts are found after a crash of the host has shortened the index', async () => {
  const node = openNode();
  for (const instance of [0, 1, 2]) node.begin(instance).end();
  await node.drain();
  truncateSync(join(node.directory, 'run'), 10);
  node.restart();
  const attempt = node.begin(3);
  attempt.print('after\n');
  attempt.end();
  await node.drain();
  expect(node.read.get(3)?.text).toBe('after\n');
});

test('a reader that keeps up gets all of a long log, also after the output of an installer', async () => {
  const node = openNode();
  mkdirSync(join(node.directory, 'logs/run/t'), { recursive: true });
  let printed = 'installed\n';
  appendFileSync(join(node.directory, 'logs/run/t/0.1.log'), printed);
  const attempt = node.begin(0);
  for (const letter of 'abcdefg') {
    attempt.print(letter.repeat(3_000_000));
    printed += letter.repeat(3_000_000);
    await node.drain();
  }
  attempt.end();
  expect(node.read.get(0)!.text === printed).toBe(true);
});

test('a reader that falls behind a long log is told how much is missing, and goes on to its end', async () => {
  const node = openNode();
  const attempt = node.begin(0);
  attempt.print('a'.repeat(LOG_BEGINNING_BYTES + 10));
  await node.drain();
  attempt.print(`${'b'.repeat(3 * LOG_PART_BYTES)}end`);
  attempt.end();
  await node.drain();
  const { text, missingBytes } = node.read.get(0)!;
  expect([text.slice(-4), text.lastIndexOf('a'), missingBytes]).toEqual(['bend', LOG_BEGINNING_BYTES + 9, 2 * LOG_PART_BYTES - 10]);
  expect(text.length + missingBytes).toBe(LOG_BEGINNING_BYTES + 3 * LOG_PART_BYTES + 13);
});

test('skipped output is counted, and does not take the share of a quiet attempt', async () => {
  const node = openNode();
  const attempts = [node.begin(0), node.begin(1), node.begin(2, 'muted')];
  for (const [i, bytes] of [100_000, 10, 700].entries()) attempts[i]!.print('x'.repeat(bytes));
  const request = { bytesMax: 1_000, skip: { tasks: ['muted'] } };
  for (const attempt of attempts) attempt.end();
  expect(await node.poll(request)).toBe(false);
  expect([...node.read.values()].map(({ text, skippedBytes }) => [text.length, skippedBytes])).toEqual([
    [500, 99_500],
    [10, 0],
    [0, 700],
  ]);
});

test('thousands of attempts come in several replies, and can be filtered', async () => {
  const node = openNode();
  for (let instance = 0; instance < 2_000; instance++) {
    const attempt = node.begin(instance);
    if (instance % 100 === 99) attempt.print('x');
    attempt.end();
  }
  expect((await node.ask({ task: 'other' })).body).toMatchObject({ pieces: [], hasMore: true });
  expect((await node.ask({ instance: 199 })).body.pieces).toMatchObject([{ instance: 199 }]);
  await node.drain();
  expect([...node.read.values()].map(({ text }) => text).join('')).toBe('x'.repeat(20));
});
