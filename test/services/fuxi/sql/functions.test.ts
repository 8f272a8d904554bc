import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { QueryPlan, SqlFunction } from '../../../../services/fuxi/query-contract.ts';
import { toJavaScript } from '../../../../services/fuxi/runner/module/without-types.ts';
import { lacksRoot } from '../../../helpers/requirements.ts';
import { failureOf, type NodeUnderTest, startNodeUnderTest } from '../runner/node-under-test.ts';
import { runQuery, startQuery } from './run-query.ts';

let node: NodeUnderTest;
beforeAll(async () => {
  node = await startNodeUnderTest();
});
afterAll(() => node?.stop());

type Language = SqlFunction['language'];

/** @param types of the parameters, and then that of the result */
function define(name: string, types: string[], code: string, language: Language = 'python', isStrict = false): SqlFunction {
  const parameters = types.slice(0, -1).map((type, i) => ({ name: `p${i}`, type }));
  const program = language === 'python' ? code : toJavaScript(code, `${name}.ts`, 'ts');
  return { name, parameters, returns: types.at(-1)!, language, program, isStrict };
}

const planOf = (sql: string, functions: SqlFunction[]): QueryPlan => ({
  tables: {},
  partitions: 1,
  functions,
  stages: [{ name: 's1', instances: 'one', sql, reads: {} }],
});

const answer = async (sql: string, ...functions: SqlFunction[]): Promise<unknown[][]> =>
  (await runQuery(node, planOf(sql, functions))).map((row) => Object.values(row));

const failure = async (sql: string, ...functions: SqlFunction[]): Promise<string> => {
  const { code, message } = failureOf(await (await startQuery(node, planOf(sql, functions))).run('s1'));
  return `${code}: ${message}`;
};

/** Functions that give back what they get. */
const same = (type: string, language: Language): SqlFunction =>
  define(
    'same',
    [type, type],
    language === 'python' ? 'def same(value): return value' : 'export const same = (value: unknown) => value;',
    language,
  );

describe.each<Language>(['python', 'typescript'])('%s', (language) => {
  test.each([
    ['VARCHAR', "'', 'it''s \"中😀\"', 'a' || chr(0) || chr(10) || chr(8232) || 'b', null"],
    ['BOOLEAN', 'true, false, null'],
    ['SMALLINT', '-32768, 32767, null'],
    ['INTEGER', '-2147483648, 2147483647, null'],
    ['BIGINT', '-9223372036854775808, 9007199254740993, 9223372036854775807, null'],
    ['DOUBLE', "0.1, 1e300, -5e-324, 'nan', 'inf', '-inf', null"],
    ['DECIMAL(38,3)', '12345678901234567890123456789012345.678, -0.001, 0, null'],
    ['DECIMAL(4,2)', '99.99, -0.5, null'],
    ['DATE', "'0001-01-01', '2024-02-29', '9999-12-31', null"],
    ['TIMESTAMP', "'1969-12-31 23:59:59.999999', '2024-02-29 12:00:00', '2024-02-29 12:00:00.5', null"],
  ])('gets and returns %s unchanged', async (type, values) => {
    const sql = `select count(*) as rows, count(*) filter (same(value) is not distinct from value) as same
      from (select unnest([${values}]::${type}[]) as value)`;
    const [[rows, unchanged] = []] = await answer(sql, same(type, language));
    expect(rows).toBeGreaterThan(1);
    expect(unchanged).toBe(rows);
  });
});

test('functions get all rows, in any part of a query, and in several stages', async () => {
  const twice = define('twice', ['BIGINT', 'BIGINT'], 'def Twice(n): return 2 * n');
  const text = define(
    'text',
    ['BIGINT', 'VARCHAR', 'VARCHAR'],
    'export function text(n: bigint, s: string) { return s + n; }',
    'typescript',
  );
  const stages: QueryPlan['stages'] = [
    { name: 's1', instances: 'one', sql: 'select twice(range) as n from range(10000) where twice(range) % 3 = 0', reads: {}, sends: [0] },
    {
      name: 's2',
      instances: 'one',
      sql: "select count(*) as rows, sum(twice(n))::bigint as sum, max(text(n, 'n')) as text, twice(4) as four from s1",
      reads: { s1: { stage: 's1', rows: 'partition', columns: [{ name: 'n', type: 'BIGINT' }] } },
    },
  ];
  const rows = Array.from({ length: 10_000 }, (_, i) => 2 * i).filter((n) => n % 3 === 0);
  expect(await runQuery(node, { tables: {}, partitions: 1, functions: [twice, text], stages })).toEqual([
    { rows: rows.length, sum: rows.reduce((a, b) => a + 2 * b, 0), text: 'n9996', four: 8 },
  ]);
});

test('a function without parameters, and one that is strict', async () => {
  const answers = define('answers', ['INTEGER'], 'def answers(): return 42');
  const code = (name: string) => `export const ${name} = (...given: unknown[]) => String(given.length);`;
  const [strict, other] = ['strict', 'other'].map((name) =>
    define(name, ['VARCHAR', 'DATE', 'VARCHAR'], code(name), 'typescript', name === 'strict'),
  );
  const sql = "select answers() as a, strict('a', null) as b, strict('a', '2024-01-01') as c, other(null, null) as d from range(2)";
  expect(await answer(sql, answers, strict!, other!)).toEqual([
    [42, null, '2', '2'],
    [42, null, '2', '2'],
  ]);
});

describe('a failure tells', () => {
  test.each<[Language, string, string]>([
    [
      'python',
      '\nimport re\ndef f(text):\n  return re.sub("a", 1, text)\n',
      'the function f failed: TypeError: decoding to str: need a bytes-like object, int found (line 4)',
    ],
    ['python', 'def f(text): return +', 'the function f failed: SyntaxError: invalid syntax (line 1)'],
    ['python', 'def g(text): return text', 'the function f failed: NameError: the program defines no function f'],
    ['python', 'def f(text): return 5', 'the function f returned 5 (int), which is no VARCHAR'],
    ['python', 'import os\ndef f(text): os._exit(3)', 'the program of the function f has ended: exit code 3'],
    [
      'typescript',
      '\n// A comment\nexport const f = (text: string) => {\n  throw new RangeError("no " + text);\n};',
      'the function f failed: RangeError: no x (line 4)',
    ],
    ['typescript', 'export const g = 1', 'the function f failed: Error: the program exports no function f'],
    [
      'typescript',
      'export const f = async (text: string) => text',
      "the function f returned Promise { 'x' } (object), which is no VARCHAR",
    ],
    ['typescript', 'export const f = () => "\\ud800"', 'the function f returned "\\ud800", which is no VARCHAR'],
    [
      'typescript',
      'export const f = () => process.kill(process.pid, "SIGTERM")',
      'the program of the function f has ended: killed by SIGTERM',
    ],
  ])('what is wrong with a program: %s %j', async (language, code, message) => {
    expect(await failure("select f('x')", define('f', ['VARCHAR', 'VARCHAR'], code, language))).toBe(`InvalidJob: ${message}`);
  });

  test.each<[string, string, string]>([
    ['INTEGER', '2 ** 31', '"2147483648"'],
    ['BIGINT', '2 ** 63', '"9223372036854775808"'],
    ['BIGINT', 'True', 'True (bool)'],
    ['BIGINT', '1.0', '1.0 (float)'],
    ['BOOLEAN', '1', '1 (int)'],
    ['DOUBLE', '2 ** 53 + 1', '9007199254740993 (int)'],
    ['DECIMAL(4,2)', '100', '"100"'],
    ['DECIMAL(4,2)', '__import__("decimal").Decimal("1.234")', '"1.234"'],
    ['DATE', '"2024-01-01"', "'2024-01-01' (str)"],
  ])('which value is no %s: %s', async (type, value, shown) => {
    expect(await failure('select f()', define('f', [type], `def f(): return ${value}`))).toBe(
      `InvalidJob: the function f returned ${shown}, which is no ${type}`,
    );
  });
});

test('what functions print goes to the log, and not to the query', async () => {
  const python = define(
    'a',
    ['BIGINT', 'BIGINT'],
    'import os\ndef a(n):\n  print("from a", "-" * 100)\n  os.write(1, b"from os\\n")\n  return n',
  );
  const typescript = define(
    'b',
    ['BIGINT', 'BIGINT'],
    'export const b = (n: bigint) => { console.log("from b"); return n; }',
    'typescript',
  );
  expect(await answer('select sum(a(range) + b(range))::bigint as sum from range(5000)', python, typescript)).toEqual([[24_995_000]]);
  const logs = (await readdir(node.dataDir, { recursive: true })).filter((path) => path.endsWith('.log'));
  const printed = await Promise.all(logs.map((path) => readFile(join(node.dataDir, path), 'utf8')));
  const [log] = printed.filter((text) => text.includes('from a'));
  for (const line of ['from a', 'from b', 'from os']) expect(log!.split(line)).toHaveLength(5001);
});

test('a function that hangs ends with its query', async () => {
  const file = join(node.dataDir, 'pid');
  const code = `import os\ndef hang(path):\n  with open(path + ".new", "w") as file: file.write(str(os.getpid()))\n  os.rename(path + ".new", path)\n  while True: pass`;
  const plan = planOf(`select hang('${file}')`, [define('hang', ['VARCHAR', 'VARCHAR'], code)]);
  const cancelling = new AbortController();
  const running = (await startQuery(node, plan)).run('s1', { signal: cancelling.signal });
  await expect.poll(() => existsSync(file)).toBe(true);
  const pid = Number(await readFile(file, 'utf8'));
  process.kill(pid, 0);
  cancelling.abort();
  expect(failureOf(await running).code).toBe('Killed');
  await expect.poll(() => existsSync(`/proc/${pid}`)).toBe(false);
});

describe.skipIf(lacksRoot())('inside a sandbox', () => {
  let fenced: NodeUnderTest;
  beforeAll(async () => {
    fenced = await startNodeUnderTest({ useSandbox: true });
  });
  afterAll(() => fenced?.stop());

  test('functions run as a user of their own, without a network', async () => {
    const code = `import { readFileSync } from 'node:fs';
      export const f = () => [process.getuid() > 0, ...readFileSync('/proc/net/dev', 'utf8').match(/\\w+(?=:)/g)].join(' ');`;
    expect(await runQuery(fenced, planOf('select f() as f', [define('f', ['VARCHAR'], code, 'typescript')]))).toEqual([{ f: 'true lo' }]);
  });
});
