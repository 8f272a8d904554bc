/** `feitian job debug` as a team's member. Each function fails with a digest of all that it got, so the node's own call is the expected answer. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { WebSocket } from 'undici';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { failedCallsService } from '../../../services/fuxi/debug-contract.ts';
import { clearTestDirectories, newTestDirectory } from '../../helpers/cluster-directories.ts';
import { openSecureCluster, type SecureCluster } from '../../helpers/secure-cluster.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../helpers/seeds.ts';
import { COMMAND, type Ended, feitian, startFeitian } from '../../infra/feitian.ts';

const D = '/teams/sales';
const BAD = 100 + seededRandom(RUN_SEED).int(800);
const FIRST = BAD - (BAD % 100);

const PYTHON = `import hashlib, os, time

def fail(*arguments):
    variables = [os.environ.get(name) for name in ('FEITIAN_DATE', 'FEITIAN_PARAMETER_REGION', 'FEITIAN_INSTANCE', 'MODE')]
    raise ValueError('got ' + hashlib.md5(repr([arguments, variables, time.timezone]).encode()).hexdigest())

def score(table, rates):
    for row in table.to_pylist():
        if row['n'] == ${BAD}:
            fail(table.schema, table.to_pylist(), rates.to_pylist())
        yield row

def train(out):
    (out / 'weights').write_text('heavy')

class Label:
    def __init__(self, model):
        self.weights = (model / 'weights').read_text()

    def __call__(self, table, out):
        texts = [open(path).read() for path in table['path'].to_pylist()]
        if 'torn' in texts:
            fail(self.weights, table.to_pylist(), texts, os.listdir(out))

def tickets(cursor):
    if cursor:
        fail(cursor)
    return [{'id': 1}], {'page': 2}

def hang(table):
    while ${BAD} in table['n'].to_pylist():
        print('hanging')
        time.sleep(600)
`;
const TYPESCRIPT = `import { createHash } from 'node:crypto';
export function each(rows: object[], values: { day: string }) {
  if (values.day !== '2026-01-02') return rows;
  throw new Error('got ' + createHash('md5').update(JSON.stringify([rows, values])).digest('hex'));
}
`;
const NUMBERS = { run: { sql: 'select range as n, (range / 7)::decimal(9, 2) as price from range(1000)' } };

const firstDirectory = process.cwd();
let secure: SecureCluster;
let project: string;
let temporary: string;

beforeAll(async () => {
  [secure, project, temporary] = await Promise.all([
    openSecureCluster({ memoryMiBPerNode: 8_192 }),
    newTestDirectory(),
    newTestDirectory(),
  ]);
  await writeFile(join(project, 'shop.py'), PYTHON);
  await writeFile(join(project, 'shop.ts'), TYPESCRIPT);
  process.chdir(project);
});
afterAll(async () => {
  process.chdir(firstDirectory);
  await secure?.stop();
  await clearTestDirectories();
});

const asAnn = () => ({ FEITIAN_DIR: secure.dir, ...secure.ann.variables, TZ: 'Asia/Kathmandu', TMPDIR: temporary });
const put = (path: string, content: string) => secure.pangu.writeFile(path, content, { parents: true });
const python = (name: string, more: object) => ({ run: { python: `shop.py#${name}` }, retry: { maxAttempts: 1 }, ...more });
const repeat = (...args: string[]) => feitian(['job', 'debug', ...args, '--no-debugger'], asAnn());
const refusal = (message: RegExp) => ({ code: 1, stderr: expect.stringMatching(message) });
const leftovers = async () => (await readdir(temporary)).filter((name) => name.startsWith('feitian-debug'));

async function typing(input: string, args: string[], env = {}): Promise<Ended> {
  const child = spawn(process.execPath, [COMMAND, ...args], { env: { ...process.env, ...asAnn(), ...env } });
  child.stdin.end(input);
  const [stdout, stderr, [code, signal]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')]);
  return { code, signal, stdout, stderr };
}

async function submit(id: string, document: object, args: string[] = [], env: Record<string, string> = asAnn()): Promise<Ended> {
  const file = join(project, `${id}.json`);
  await writeFile(file, JSON.stringify({ name: id, quotaGroup: 'sales', ...document }));
  return feitian(['job', 'submit', file, '--id', id, '--wait', ...args], env);
}

/** The command also quotes the node's failure, but without its code. */
function sameFailureAs({ stdout, stderr }: Ended): object {
  expect(stdout + stderr).toMatch(/got \w{32}/);
  return refusal(new RegExp(`ProgramFailed: \\w*Error: ${/got \w{32}/.exec(stdout + stderr)}`));
}

describe("a Python function on batches of an earlier task's table", () => {
  let failed: Ended;
  beforeAll(async () => {
    // The file takes several reads.
    await put(`${D}/rates.csv`, `code,rate\n${Array.from({ length: 5_000 }, (_, i) => `${'x'.repeat(1_000)},${i}\n`).join('')}`);
    expect(await typing('the-real-token', ['secret', 'set', 'token'])).toMatchObject({ code: 0 });
    const inputs = { input: 'numbers', inputs: { rates: `${D}/rates.csv` }, batches: 100 };
    const score = python('score', { ...inputs, env: { MODE: '{date}' }, secrets: { TOKEN: 'token' }, output: { table: 'sales.scores' } });
    failed = await submit('scores', { parameters: { region: 'eu' }, tasks: { numbers: NUMBERS, score } }, ['--date', '2026-03-04']);
  });

  it('is named by the status of its job', async () => {
    expect((await secure.ann.feitian('job', 'status', 'scores')).stdout).toContain('feitian job debug scores score');
  });

  it('stops in pdb at its start and at the exception, with the failed batch and without the secret', async () => {
    const commands = `p table['n'][0].as_py(), len(table), os.environ.get('TOKEN')\nc\nup\np 'row', row['n']\nq\n`;
    const ended = await typing(commands, ['job', 'debug', 'scores', 'score']);
    expect(ended).toMatchObject(sameFailureAs(failed));
    for (const part of [`${project}/shop.py(`, `(${FIRST}, 100, None)`, `('row', ${BAD})`]) expect(ended.stdout).toContain(part);
    expect(ended.stderr).toContain('set TOKEN');
    expect(await leftovers()).toEqual([]);
  });

  it("takes the secret from the user's shell, and ends when pdb is quit", async () => {
    const ended = await typing(`p os.environ['TOKEN']\nq\n`, ['job', 'debug', 'scores', 'score'], { TOKEN: 'mine' });
    expect(ended).toMatchObject({ ...refusal(/the debugger has ended the call/), stdout: expect.stringContaining("'mine'") });
  });

  it('passes with corrected code, and writes nothing to the cluster', async () => {
    const corrected = join(temporary, 'corrected');
    await mkdir(corrected);
    await writeFile(join(corrected, 'shop.py'), 'def score(table, rates):\n    print("noise")\n    return table\n');
    const before = await secure.pangu.usage('/');
    const { stdout, stderr } = await repeat('scores', 'score', '--project', corrected, '--json');
    expect(stderr).toContain('noise');
    expect(JSON.parse(stdout)).toEqual({ instance: 0, rows: 100 });
    expect(await secure.pangu.usage('/')).toEqual(before);
  });

  it('is refused for another team, for SQL, and without a failed call or its code', async () => {
    expect(await secure.bob.feitian('job', 'debug', 'scores', 'score')).toMatchObject(refusal(/there is no job|PermissionDenied/));
    expect(await repeat('scores', 'numbers')).toMatchObject(refusal(/not a Python or TypeScript function; try its query/));
    expect(await repeat('scores', 'score', '--instance', '5')).toMatchObject(refusal(/no node has a failed call of instance 5/));
    expect(await repeat('scores', 'score', '--project', temporary)).toMatchObject({ ...refusal(/there is no shop.py/), code: 2 });
  });

  it('is refused by the node for a key that may only see the job, and for a file that is no input', async () => {
    const grant = ['key', 'grant', 'bob', '--team', 'ads', 'fuxi://local/quota/sales:read', `pangu://local${D}:read`];
    expect(await feitian(grant, { FEITIAN_DIR: secure.dir })).toMatchObject({ code: 0 });
    expect(await secure.bob.feitian('job', 'debug', 'scores', 'score')).toMatchObject(refusal(/PermissionDenied.* run .*quota\/sales/));
    const { runId } = await secure.temporal.workflow.getHandle('scores').describe();
    const node = secure.kuafu.service(failedCallsService, 'nuwa://local/tubo/');
    await put('/other', 'text');
    await expect(node.read({ runId, task: 'score', instance: 0, path: '/other', offset: 0, length: 4 })).rejects.toThrow(/not an input/);
  });

  it('is refused when an input has changed', async () => {
    await put(`${D}/rates.csv`, 'code,rate\n007,2.5\n');
    expect(await repeat('scores', 'score')).toMatchObject(refusal(/rates.csv was changed or removed.*job run-again scores/));
  });
});

it("a TypeScript function stops and steps in Node's inspector, with a SQL table and the values of the failed instance", async () => {
  expect(await secure.ann.feitian('sql', '-e', "create table sales.towns as select 'Ulm' as town")).toMatchObject({ code: 0 });
  const days = { run: { sql: "select date '2026-01-01' + range::int as day from range(3)" } };
  const each = { run: { typescript: 'shop.ts#each' }, input: { table: 'sales.towns' }, forEach: 'days', retry: { maxAttempts: 1 } };
  const failed = sameFailureAs(await submit('days', { tasks: { days, each } }));

  const { child, ended, said } = startFeitian(['job', 'debug', 'days', 'each', '--port', '0'], asAnn());
  onTestFinished(() => void child.kill());
  const printed: string[] = [];
  child.stderr!.on('data', (part) => printed.push(part));
  await said(/waiting for your editor/);
  const socket = new WebSocket(/ws:\S+/.exec(printed.join(''))![0]);
  const send = (id: number, method: string, params = {}) => socket.send(JSON.stringify({ id, method, params }));
  const seen: unknown[] = [];
  socket.onmessage = ({ data }) => {
    const { id, method, params, result } = JSON.parse(data);
    if (method === 'Debugger.paused') {
      const [{ callFrameId, functionName }] = params.callFrames;
      seen.push(functionName);
      send(3, 'Debugger.evaluateOnCallFrame', { callFrameId, expression: '[rows, values]', returnByValue: true });
    } else if (id === 3) {
      seen.push(result.result.value);
      send(4, seen.length === 2 ? 'Debugger.stepOver' : 'Debugger.resume');
    }
  };
  await once(socket, 'open');
  send(1, 'Debugger.enable');
  send(2, 'Runtime.runIfWaitingForDebugger');
  expect(await ended).toMatchObject(failed);
  const pause = ['each', [[{ town: 'Ulm' }], { day: '2026-01-02' }]];
  expect(seen).toEqual([...pause, ...pause]);
});

it.each([true, false])("a class gets the rejected file, and an earlier task's files with cache: %s", async (cache) => {
  for (let i = 0; i < 8; i++) await put(`${D}/photos/${i}.txt`, i === 2 || i === 5 ? 'torn' : 'fine');
  const train = python('train', { cache, output: { files: `${D}/model` } });
  const inputs = { input: { files: `${D}/photos/*` }, inputs: { model: { files: 'train' } } };
  const label = python('Label', { ...inputs, batches: 4, mayFail: 1, output: { files: `${D}/labels` } });
  const failed = await submit(`photos-${cache}`, { tasks: { train, label } });
  expect(await repeat(`photos-${cache}`, 'label')).toMatchObject(sameFailureAs(failed));
});

it('a job that has succeeded gives its rejected row, until the earlier table expires', async () => {
  const score = python('score', { input: 'numbers', inputs: { rates: 'numbers' }, batches: 100, mayFail: 1 });
  const done = await submit('lenient', { tasks: { numbers: NUMBERS, score } });
  expect(done).toMatchObject({ code: 0 });
  expect(await repeat('lenient', 'score')).toMatchObject(sameFailureAs(done));
  await secure.pangu.rm('/.fuxi/kept/sales/lenient', { recursive: true });
  expect(await repeat('lenient', 'score')).toMatchObject(refusal(/no longer kept.*job run-again lenient/));
});

it('a function in the document gets its cursor', async () => {
  const tickets = {
    run: { python: 'inline.py#tickets' },
    cursor: true,
    retry: { maxAttempts: 1 },
    output: { table: 'sales.tickets', key: ['id'] },
  };
  const document = { name: 'tickets', files: { 'inline.py': PYTHON }, tasks: { tickets } };
  expect(await submit('first', document)).toMatchObject({ code: 0 });
  const failed = await submit('second', document);
  expect(await repeat('second', 'tickets')).toMatchObject(sameFailureAs(failed));
});

it('after a timeout, the batches run up to the one that hangs, and Ctrl-C ends the command or stops in pdb', async () => {
  const hang = python('hang', { input: 'numbers', batches: 100, timeout: '5s' });
  expect(await submit('slow', { tasks: { numbers: NUMBERS, hang } })).toMatchObject(refusal(/TimedOut/));
  const { child, ended, said } = startFeitian(['job', 'debug', 'slow', 'hang', '--no-debugger'], asAnn());
  await said(/hanging/);
  child.kill('SIGINT');
  expect(await ended).toMatchObject({ code: 130 });

  // A terminal sends Ctrl-C to the whole process group.
  const session = spawn(process.execPath, [COMMAND, 'job', 'debug', 'slow', 'hang'], {
    env: { ...process.env, ...asAnn() },
    detached: true,
  });
  onTestFinished(() => void session.kill());
  let printed = '';
  session.stdout.on('data', (part) => (printed += part));
  session.stdin.end(`c\np 'first', table['n'][0].as_py()\nq\n`);
  await expect.poll(() => printed, { timeout: 60_000 }).toContain('hanging\n');
  process.kill(-session.pid!, 'SIGINT');
  await once(session, 'close');
  expect(printed).toContain(`('first', ${FIRST})`);
  expect(await leftovers()).toEqual([]);
});

it("a member is refused an input that is made from data beyond the member's rights", async () => {
  await put('/payroll/all.csv', `n\n${BAD}\n`);
  const pay = { run: { sql: 'from input' }, input: '/payroll/all.csv' };
  const tasks = { pay, score: python('score', { input: 'pay', inputs: { rates: 'pay' } }) };
  const asAdmin = { FEITIAN_DIR: secure.dir };
  const failed = await submit('payroll', { tasks }, [], asAdmin);
  expect(await repeat('payroll', 'score')).toMatchObject(refusal(/PermissionDenied.*payroll\/all.csv/));
  await feitian(['key', 'grant', 'ann', '--team', 'sales', 'pangu://local/payroll:read'], asAdmin);
  expect(await repeat('payroll', 'score')).toMatchObject(sameFailureAs(failed));
});

it('a function with fixed paths gets its input there, and leaves the files of the project alone', async () => {
  const source = `from pathlib import Path
from shop import fail
def fit():
    here = Path(__file__).resolve().parent
    (here / 'model.txt').write_text('new')
    fail((here / 'rows.txt').read_text())`;
  const own = { 'fixed.py': source, 'rows.txt': 'mine', 'model.txt': 'mine' };
  for (const [name, content] of Object.entries(own)) await writeFile(join(project, name), content);
  await put(`${D}/rows.txt`, 'given');
  const fit = python('fit', {
    run: { python: 'fixed.py#fit' },
    inputs: { rows: { files: `${D}/rows.txt`, at: 'rows.txt' } },
    output: { files: `${D}/fixed`, at: 'model.txt' },
  });
  const failed = await submit('fixed', { tasks: { fit } });
  expect(await repeat('fixed', 'fit')).toMatchObject(sameFailureAs(failed));
  for (const [name, content] of Object.entries(own)) expect(await readFile(join(project, name), 'utf8')).toBe(content);
});
