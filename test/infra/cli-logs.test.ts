import { appendFile, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { feitian, startFeitian } from './feitian.ts';

const NOW_MS = Date.now();
const ago = (seconds: number): string => new Date(NOW_MS - seconds * 1_000).toISOString();
const line = (seconds: number, msg: string, fields = {}): string =>
  `${JSON.stringify({ level: 30, time: ago(seconds), pid: 1, ...fields, msg })}\n`;

let dir: string;
beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), 'feitian-logs-'));
  await mkdir(join(dir, 'logs'));
  const logs = {
    'worker.log.1': line(7_200, 'first', { workflowId: 'count-1' }),
    'worker.log': `${line(50, 'second', { workflowId: 'count-1/map' })}Error: third\n${line(10, 'sixth', { workflowId: 'count-10' })}{"level":30,"ti`,
    'postgres.log': `${ago(40).replace('T', ' ').replace('Z', ' UTC')} [7] LOG:  fourth \x1b[2J\n`,
    'tubo-node-1.log': line(30, 'fifth'),
    'tubo-node-10.log': '',
  };
  for (const [name, text] of Object.entries(logs)) await writeFile(join(dir, 'logs', name), text);
});
afterAll(() => rm(dir, { recursive: true }));

const logs = async (...args: string[]): Promise<string> => (await feitian(['logs', '--dir', dir, ...args], { TZ: 'Asia/Shanghai' })).stdout;
const wordsOf = async (...args: string[]) => (await logs(...args)).match(/first|second|third|fourth|fifth|sixth/g);

test('the lines of all processes come by time, whatever program wrote them', async () => {
  expect(await wordsOf('--since', '3h')).toEqual(['first', 'second', 'third', 'fourth', 'fifth', 'sixth']);
  expect(await logs()).toMatch(/^\S+ \S+ worker +info second workflowId=count-1\/map\n/);
  expect(await logs()).not.toContain('\x1b');
});

test('are chosen by time, name and job', async () => {
  expect(await wordsOf('--since', ago(35), 'node-1', 'postgres')).toEqual(['fifth']);
  expect(await wordsOf('node-1', 'postgres')).toEqual(['fourth', 'fifth']);
  expect(await wordsOf('--job', 'count-1')).toEqual(['first', 'second']);
  expect(await feitian(['logs', '--dir', dir, 'wroker'])).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('there is no log of wroker'),
  });
});

test('are followed, also when a log was moved aside', async () => {
  const following = startFeitian(['logs', '--dir', dir, 'tubo', '-f']);
  await following.said(/fifth/);
  await appendFile(join(dir, 'logs/tubo-node-10.log'), line(0, 'later'));
  await following.said(/later/);
  await writeFile(join(dir, 'logs/tubo-node-1.log'), line(0, 'new'));
  await following.said(/info new/);
  following.child.kill('SIGINT');
  expect((await following.ended).code).toBe(130);
});
