import { execFileSync } from 'node:child_process';
import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { inlineValues } from '../../../../services/fuxi/core/columns/sql-values.ts';
import { documentOf, instanceValuesOf, numberText, yamlJob } from '../../../helpers/number-literals.ts';
import { RUN_SEED } from '../../../helpers/seeds.ts';
import { lacksPythonTables, python, TableTasks, type TaskSpec, typescript } from './table-tasks.ts';

let tasks: TableTasks;
beforeAll(async () => {
  tasks = await TableTasks.start();
});
afterAll(() => tasks.stop());

const NUMBERS = fc.sample(numberText, { seed: RUN_SEED, numRuns: 200 });
const GRID = '{ model: [1, 1.0, 2], seed: [7, 8] }';

const valuesOf = async (forEach: string) => instanceValuesOf(await documentOf(yamlJob(forEach)));
const printedBy = async (spec: TaskSpec, forEach: string): Promise<string> =>
  (await tasks.run({ ...spec, values: await valuesOf(forEach), hasOutput: false })).logs.join('');
const withTable = async (spec: TaskSpec): Promise<TaskSpec> => ({ ...spec, sideInputs: { rates: await tasks.userFiles('csv', 'n\n5\n') } });

describe('SQL', () => {
  test('gets the type and the value of a number that is written into the query', async () => {
    const answer = async (sql: string) => (await tasks.connection.runAndReadAll(sql)).getRows();
    const sql = 'select typeof($item), $item::varchar';
    for (const [i, values] of (await valuesOf(`[${NUMBERS}]`)).entries())
      expect(await answer(inlineValues(sql, values))).toEqual(await answer(sql.replaceAll('$item', `(${NUMBERS[i]})`)));
  });

  test('puts numbers of different forms into one column', async () => {
    const table = await tasks.tableOf({ program: { sql: 'select $item as x' }, values: await valuesOf('[1e-3, 0.01, 1.0, 007]') });
    expect((await tasks.rows(table)).map(({ x }) => x)).toEqual([0.001, 0.01, 1, 7]);
  });
});

describe.skipIf(lacksPythonTables())('Python', () => {
  test('gets what a direct call with the same literals gets', async () => {
    const [source, value] = ['def fit(a, b): print(repr(a), b)', `{"all": [${NUMBERS}, .5, 1., +1.50, 0x1E, 0o17]}`];
    const direct = execFileSync('python3', ['-c', `${source}\nfit(7, ${value})`], { encoding: 'utf8' });
    expect(await printedBy(python(source), `[{ a: 007, b: ${value} }]`)).toBe(direct);
  });

  test('constructs a class again only when a value of its constructor changes', async () => {
    const source = `print('import', end=' ')
class fit:
    def __init__(self, rates, model='default'):
        print('new', len(rates), end=' ')
        self.model = model
    def __call__(self, seed):
        print(f'{self.model}/{seed}', end=' ')`;
    const spec = await withTable(python(source));
    expect(await printedBy(spec, GRID)).toBe('import new 1 1/7 1/8 new 1 1.0/7 1.0/8 new 1 2/7 2/8 ');
    expect(await printedBy(spec, '[{ seed: 1 }, { seed: 2, model: 1 }, { seed: 3, model: true }, { seed: 4 }]')).toBe(
      'import new 1 default/1 new 1 1/2 new 1 True/3 new 1 default/4 ',
    );
  });

  test('gives all values to a __call__ with **kwargs', async () => {
    const source = 'class fit:\n    def __init__(self, a=0): self.a = a\n    def __call__(self, **all): print(self.a, all)';
    expect(await printedBy(python(source), '[{ a: 1.0 }]')).toBe("1.0 {'a': 1.0}\n");
  });
});

describe('TypeScript', () => {
  test('gets what a direct call gets, with a bigint for a large integer', async () => {
    const literals = NUMBERS.map((text) => (/^-?\d+$/.test(text) && Math.abs(Number(text)) >= 2 ** 53 ? `${text}n` : text));
    const source = `import { deepStrictEqual } from 'node:assert';
      export function fit(values) { deepStrictEqual(values, { a: 7, b: { all: [${literals}, .5, 1., +1.50, 0x1E] } }); console.log('equal'); }`;
    expect(await printedBy(typescript(source), `[{ a: 007, b: { all: [${NUMBERS}, .5, 1., +1.50, 0x1E] } }]`)).toBe('equal\n');
  });

  test.each([
    ['constructor({ model }) { this.m = model; say("new"); } run({ seed }) { say(this.m + seed); }', 'new a7 a8 new b7 b8 '],
    ['constructor(all) { this.all = all; } run({ seed }) { say((this.m ??= this.all.model) + seed); }', 'a7 a8 b7 b8 '],
    ['constructor({ model = "none" } = {}) { this.m = model; } run() { say(this.m); }', 'a a b b '],
    ['constructor(size = 3) { say(size); } run({ model }) { say(model); }', '3 a a b b '],
  ])('gives values to the class { %s }', async (body, printed) => {
    const source = `const say = (text) => process.stdout.write(text + ' '); export class fit { ${body} }`;
    expect(await printedBy(typescript(source), '{ model: [a, b], seed: [7, 8] }')).toBe(printed);
  });

  test('constructs a class once if it takes only a named input', async () => {
    const source = 'export class fit { constructor({ rates }) { console.log(rates[0].n); } run({ model }) {} }';
    expect(await printedBy(await withTable(typescript(source)), GRID)).toBe('5\n');
  });
});
