/** The commands that show what programs print, as real processes, with Temporal, Nuwa and Tubo's own handlers. Each test plays the programs. */
import { once } from 'node:events';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import temporal, { type temporal as Proto } from '@temporalio/proto';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { silentLogger } from '../../../../services/base/log.ts';
import { FEITIAN_QUEUE, TUBO_SERVICE } from '../../../../services/fuxi/contract.ts';
import { AttemptLog } from '../../../../services/fuxi/runner/attempt-log.ts';
import { attemptIndexIn } from '../../../../services/fuxi/tubo/attempt-index.ts';
import { AttemptTable, logFile } from '../../../../services/fuxi/tubo/attempt-table.ts';
import type { LogAccess } from '../../../../services/fuxi/tubo/log-access.ts';
import { createAttempts } from '../../../../services/fuxi/tubo/ops/attempts.ts';
import { createLog } from '../../../../services/fuxi/tubo/ops/log.ts';
import { createTail } from '../../../../services/fuxi/tubo/ops/tail.ts';
import { tuboService } from '../../../../services/fuxi/tubo-contract.ts';
import { KuafuError } from '../../../../services/kuafu/contract.ts';
import { implement, serve } from '../../../../services/kuafu/server.ts';
import { joinCluster } from '../../../../services/nuwa/client.ts';
import { startNuwa } from '../../../../services/nuwa/server.ts';
import { openStage, play, type RunBatch, type Stage, succeed } from '../../../helpers/fuxi-workflows.ts';
import { lacks } from '../../../helpers/requirements.ts';
import { startInTerminal } from '../../../helpers/terminal.ts';
import { startFeitian } from '../../feitian.ts';

const LISTEN = 'tcp://127.0.0.1:0';
const OWNER = { user: 'ann', quotaGroup: 'default' };

let dir: string;
let stage: Stage;
let member: Awaited<ReturnType<typeof joinCluster>>;
let info: object;
let node: Awaited<ReturnType<typeof startNode>>;
let mayRead: LogAccess = () => true;
const closing: (() => Promise<unknown>)[] = [];

async function startNode() {
  const table = new AttemptTable(attemptIndexIn(join(dir, 'attempts')));
  const args = [table, join(dir, 'logs'), (...asked: Parameters<LogAccess>) => mayRead(...asked)] as const;
  const handlers = { attempts: createAttempts(...args), log: createLog(args[1], args[2]), tail: createTail(...args) };
  const server = await serve({
    guard: 'none',
    address: LISTEN,
    implementations: [implement(tuboService, { ...handlers, cancelBatch: async () => ({}), cancelRun: async () => ({}) })],
  });
  const registration = await member.nuwa.register(TUBO_SERVICE, 'node-1', { address: server.address });
  return { table, stop: () => Promise.all([registration.unregister(), server.close({ graceMs: 0 })]) };
}

beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), 'feitian-test-output-'));
  closing.push(() => rm(dir, { recursive: true }));
  await mkdir(join(dir, 'attempts'));
  const nuwa = await startNuwa({ cluster: 'local', dataDir: join(dir, 'nuwa'), listen: LISTEN }, { log: silentLogger });
  closing.push(() => nuwa.stop());
  member = await joinCluster({ cluster: 'local', nuwa: [nuwa.address], creator: 'test' });
  closing.push(() => member.leave());
  node = await startNode();
  closing.push(() => node.stop());
  stage = await openStage(['node-1']);
  closing.push(() => stage.close());
  info = {
    name: 'local',
    temporal: { address: stage.environment.address, namespace: 'default' },
    postgres: { url: 'postgres://nowhere' },
    nuwa: { kuafu: [nuwa.address.replace('tcp://', '')], zookeeper: [] },
    nodes: [],
    processes: [],
    admin: { keyFile: '' },
  };
  await writeFile(join(dir, 'cluster.json'), JSON.stringify(info));
});

afterAll(async () => {
  for (const close of closing.reverse()) await close();
});

type Command = ReturnType<typeof startFeitian>;
/** Plays one attempt. It fails if it returns false. */
type Program = (print: (text: string) => void, attempt: { instance: number; attempt: number }) => unknown;

const documentOf = (instances: number) => ({
  name: 'job',
  tasks: { work: { run: { command: ['true'] }, instances, backup: { enabled: false } } },
});

async function withProgram<T>(instances: number, program: Program, act: (file: string) => Promise<T>): Promise<T> {
  const runBatch: RunBatch = async (request, signal) => {
    const { results } = await succeed(request, signal);
    for (const [i, { instance, attempt }] of request.attempts.entries()) {
      const { table } = node;
      const row = table.begin({ runId: request.job.runId, task: request.task, instance, attempt, startedAtMs: Date.now(), owner: OWNER });
      const log = new AttemptLog(logFile(join(dir, 'logs'), row));
      const hasFailed = (await program((text) => log.write(Buffer.from(text)), row)) === false;
      log.close();
      table.end(row, hasFailed ? 'failed' : 'done');
      if (hasFailed) results[i] = { instance, attempt, ok: false, ms: 1, code: 'ProgramFailed', message: 'exit code 3' };
    }
    return { results };
  };
  await writeFile(join(dir, 'job.json'), JSON.stringify(documentOf(instances)));
  const plan = { tasks: { work: { instances, bytes: [], preferred: [], nodes: [], inputBytes: 0, inputFiles: 0 } } };
  return (await play(stage, { plan, runBatch }, () => act(join(dir, 'job.json')))).result;
}

function job(...args: string[]): Command {
  const command = startFeitian(['job', '--dir', dir, ...args]);
  onTestFinished(() => void command.child.kill('SIGKILL'));
  return command;
}

const start = (workflowId: string) =>
  stage.environment.client.workflow.start('fuxiJob', { taskQueue: FEITIAN_QUEUE, workflowId, args: [documentOf(1)] });
const printedIn = (text: string): string[] => text.split('\n').filter((line) => line.startsWith('['));

test('submit --watch shows lines while the program runs, on standard error, and names a later attempt', async () => {
  let watching: Command;
  const program: Program = async (print, { attempt }) => {
    print(`begun ${attempt}\n\x1b[2Jhalf a `);
    await watching.said(new RegExp(`begun ${attempt}`));
    print('line\n10%\r100%');
    return attempt > 1;
  };
  const { code, stdout, stderr } = await withProgram(1, program, (file) => (watching = job('submit', file, '--watch', '--json')).ended);
  expect(code, stderr).toBe(0);
  expect(JSON.parse(stdout)).toMatchObject({ status: 'COMPLETED' });
  expect(printedIn(stderr)).toEqual(
    ['work', 'work, attempt 2'].flatMap((label, i) =>
      [`begun ${i + 1}`, '\\x1b[2Jhalf a line', '100%'].map((line) => `[${label}] ${line}`),
    ),
  );
});

test.skipIf(lacks('python3'))('on a terminal the lines stay above the bars, with the numbers of instances', async () => {
  const { promise: hasBars, resolve } = resolvable();
  const program: Program = (print, { instance }) => hasBars.then(() => print(`a${instance}\nb${instance}\n`));
  const written = await withProgram(2, program, async (file) => {
    const child = startInTerminal(['job', 'submit', file, '--watch', '--dir', dir]);
    let text = '';
    child.stdout!.setEncoding('utf8').on('data', (more: string) => (text += more).includes('0/2') && resolve());
    await once(child, 'close');
    return text;
  });
  const screen = screenOf(written);
  const bar = screen.findIndex((line) => /^work \S+ \d\/2/.test(line));
  expect(screen.slice(1, bar).sort()).toEqual(['[work 0] a0', '[work 0] b0', '[work 1] a1', '[work 1] b1']);
  expect(screen[bar]).toContain('2/2');
});

test('of a flood, --watch shows whole lines up to a limit and says how much is left out; logs --follow has all', async () => {
  const lines = Array.from({ length: 100_000 }, (_, i) => `line ${i}`);
  const program: Program = (print) => print(`${lines.join('\n')}\n`);
  const { stderr } = await withProgram(1, program, (file) => job('submit', file, '--watch', '--id', 'flood').ended);
  const labelled = lines.map((line) => `[work] ${line}`);
  expect(printedIn(stderr)).toEqual(labelled.slice(0, 1_000));
  expect(stderr).toMatch(/left out 1 MiB that work printed; see it with: (npx )?feitian job logs flood --task work\n/);
  expect((await job('logs', 'flood', '--task', 'work', '--follow').ended).stdout === `${labelled.join('\n')}\n`).toBe(true);
});

test('a watcher who may not read the logs gets the progress, and logs --follow is refused', async () => {
  mayRead = () => {
    throw new KuafuError('PermissionDenied', 'bob lacks the right');
  };
  onTestFinished(() => void (mayRead = () => true));
  const program: Program = (print) => print('private\n');
  const { code, stderr } = await withProgram(1, program, (file) => job('submit', file, '--watch', '--id', 'private').ended);
  expect([code, printedIn(stderr), stderr.match(/can't be shown: .*bob lacks/g)?.length]).toEqual([0, [], 1]);
  expect(stderr).toContain('1/1');
  expect(await job('logs', 'private', '-f').ended).toMatchObject({ code: 1, stdout: '', stderr: expect.stringContaining('bob lacks') });
});

test('a watcher who does not reach Nuwa gets the progress', async () => {
  const stopped = await serve({ guard: 'none', address: LISTEN, implementations: [] });
  await stopped.close();
  const nuwa = { kuafu: [stopped.address.replace('tcp://', '')], zookeeper: [] };
  await writeFile(join(dir, 'cluster.json'), JSON.stringify({ ...info, nuwa }));
  onTestFinished(() => writeFile(join(dir, 'cluster.json'), JSON.stringify(info)));
  const watch = async () => job('watch', (await start('far')).workflowId).ended;
  expect(await withProgram(1, () => true, watch)).toMatchObject({ code: 0, stderr: expect.stringMatching(/1\/1[\s\S]*can't be shown/) });
});

test('logs --follow goes on after a restart of the node, and repeats nothing', async () => {
  const { promise: following, resolve } = resolvable<Command>();
  const program: Program = async (print, { attempt }) => {
    if (attempt > 1) return print('again\n');
    print('before\n');
    await (await following).said(/before/);
    await node.stop();
    print('last words');
    node = await startNode();
    await (await following).said(/last words/);
    return false;
  };
  const { code, stdout } = await withProgram(1, program, async () => {
    resolve(job('logs', (await start('restart')).workflowId, '--follow', '--json'));
    return (await following).ended;
  });
  expect(code).toBe(0);
  const origin = { job: 'restart', node: 'node-1', task: 'work', instance: 0 };
  expect(stdout.split('\n', 4).map((line) => line && JSON.parse(line))).toMatchObject([
    { ...origin, attempt: 1, text: 'before' },
    { ...origin, attempt: 1, text: 'last words' },
    { ...origin, attempt: 2, text: 'again' },
    '',
  ]);
});

test('logs --follow ends with the job although a node stays dead, and Ctrl-C ends it sooner', async () => {
  const { promise: mayEnd, resolve } = resolvable();
  const program: Program = (print) => {
    print('whole\nunfinished');
    return mayEnd;
  };
  await withProgram(1, program, async () => {
    await start('dead');
    const [patient, impatient] = [job('logs', 'dead', '-f'), job('logs', 'dead', '-f')];
    await Promise.all([patient.said(/whole/), impatient.said(/whole/)]);
    impatient.child.kill('SIGINT');
    const interrupted = await impatient.ended;
    await node.stop();
    onTestFinished(async () => void (node = await startNode()));
    resolve();
    expect(interrupted).toMatchObject({ code: 130, stderr: '' });
    const stderr = expect.stringContaining('no answer from node-1, so output may be missing');
    expect(await patient.ended).toMatchObject({ code: 0, stdout: '[work] whole\n[work] unfinished\n', stderr });
  });
});

test('logs --follow goes on with the jobs of a pipeline, a job that starts again, and a reset', async () => {
  const { client } = stage.environment;
  const [namespace, taskQueue] = ['default', { name: 'by-hand' }];
  const { CommandType } = temporal.temporal.api.enums.v1;
  const printIn = (runId: string, text: string): void => {
    const row = node.table.begin({ runId, task: 'step', instance: 1, attempt: 1, startedAtMs: Date.now(), owner: OWNER });
    const log = new AttemptLog(logFile(join(dir, 'logs'), row));
    log.write(Buffer.from(text));
    log.close();
    node.table.end(row, 'done');
  };
  /** Plays a worker for one workflow task. */
  const decide = async (text: string | undefined, ...commands: Proto.api.command.v1.ICommand[]): Promise<void> => {
    const poll = () => client.workflowService.pollWorkflowTaskQueue({ namespace, taskQueue });
    const { taskToken, workflowExecution } = await client.withDeadline(Date.now() + 60_000, poll);
    if (text) printIn(workflowExecution!.runId!, text);
    await client.workflowService.respondWorkflowTaskCompleted({ namespace, taskToken, commands });
  };
  const startChild = (workflowId: string, name: string, queue: string) => ({
    commandType: CommandType.COMMAND_TYPE_START_CHILD_WORKFLOW_EXECUTION,
    startChildWorkflowExecutionCommandAttributes: { workflowId, workflowType: { name }, taskQueue: { name: queue } },
  });
  const root = await client.workflow.start('fuxiJob', { taskQueue: taskQueue.name, workflowId: 'daily', args: [{ pipeline: {} }] });
  const following = job('logs', 'daily', '-f');
  await decide(undefined, startChild('steps', 'steps', 'of-steps'));
  taskQueue.name = 'of-steps';
  await decide(undefined, startChild('steps.first', 'fuxiJob', 'of-step'));
  taskQueue.name = 'of-step';
  await decide('first run', {
    commandType: CommandType.COMMAND_TYPE_CONTINUE_AS_NEW_WORKFLOW_EXECUTION,
    continueAsNewWorkflowExecutionCommandAttributes: { taskQueue, workflowType: { name: 'fuxiJob' } },
  });
  await following.said(/first run/);
  await decide('second run');
  await following.said(/second run/);
  const { runId, historyLength } = await client.workflow.getHandle('steps.first').describe();
  const reset = await client.workflowService.resetWorkflowExecution({
    namespace,
    workflowExecution: { workflowId: 'steps.first', runId },
    workflowTaskFinishEventId: historyLength as never,
    requestId: 'once',
  });
  printIn(reset.runId, 'after the reset');
  await root.terminate();
  expect(await following.ended).toMatchObject({ code: 0, stdout: '[step 1] first run\n[step 1] second run\n[step 1] after the reset\n' });
});

function resolvable<T = void>(): { promise: Promise<T>; resolve(value: T): void } {
  let resolve!: (value: T) => void;
  return { promise: new Promise<T>((given) => (resolve = given)), resolve };
}

/** What a terminal shows after `written`, which moves the cursor only up and to a column. */
function screenOf(written: string): string[] {
  const lines = [''];
  let [row, column] = [0, 0];
  // biome-ignore lint/suspicious/noControlCharactersInRegex: escape sequences
  for (const [text, count, command] of written.matchAll(/\x1b\[\??(\d*)([A-Za-z])|[\s\S]/gu)) {
    if (command === 'A') row -= Number(count);
    else if (command === 'G' || text === '\r') column = Number(count || 1) - 1;
    else if (command === 'K') lines[row] = count === '2' ? '' : lines[row]!.slice(0, column);
    else if (command === 'J') lines.splice(row, lines.length, lines[row]!.slice(0, column));
    else if (text === '\n') lines[++row] ??= '';
    else if (!command) lines[row] = lines[row]!.padEnd(column).slice(0, column) + text + lines[row]!.slice(++column);
  }
  return lines;
}
