/** Writes random projects whose function `price` takes batches of the numbers 0 to 11, and calls that function without Feitian. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { seededRandom } from '../../helpers/seeded-random.ts';

const TSX = fileURLToPath(new URL('../../../node_modules/.bin/tsx', import.meta.url));
const DATA_NAMES = ['fee.txt', 'data/größe 2.csv', 'conf/.fee', 'README-fee.md', 'assets/fee.py', '费用'];

const PYTHON_IMPORTS = [
  'from . import (\n    rates,\n)\nRATE = rates.RATE',
  'from . import RATE',
  'try:\n    from local import overrides\n    RATE = overrides.RATE\nexcept ImportError:\n    RATE = 0',
  'import shop.rates as r\nRATE = r.RATE',
  "import importlib\nRATE = importlib.import_module('.'.join([__package__, 'setar'[::-1]])).RATE",
  'from .rates import *',
];
const PYTHON_READS = [
  'open(NAME, encoding="utf8").read()',
  'pa.memory_map(NAME).read()',
  "__import__('subprocess').check_output(['cat', NAME])",
];
const TYPESCRIPT_IMPORTS = [
  "import { RATE } from './rates.ts';",
  "import { RATE } from './rates.js';",
  "import { RATE } from '@shop/rates';",
  "import { RATE } from './index';",
  "const { RATE } = await import(['.', [...'st.setar'].reverse().join('')].join('/'));",
];

export interface GeneratedProject {
  files: Record<string, string>;
  document: string;
  /** New texts by path, and whether `price` reads that file. */
  edits: { path: string; text: string; isRead: boolean }[];
  /** The lines `<id> <value>`. */
  callDirectly(directory: string): Promise<string[]>;
}

/** Consecutive rounds have both languages, and each form of import in turn. */
export function generateProject(seed: number): GeneratedProject {
  const random = seededRandom(seed);
  const pick = <T>(all: readonly T[]): T => all[random.int(all.length)]!;
  const isPython = seed % 3 !== 0;
  const [source, dataName, firstId, kind] = [
    pick(['shop', 'src/shop']),
    pick(DATA_NAMES),
    3 + random.int(6),
    pick(['plain', 'async', 'class']),
  ];
  // No word of the program names the data file.
  const reversedName = JSON.stringify([...dataName].reverse().join(''));
  const ending = isPython ? 'py' : 'ts';
  const rates = (rate: number) =>
    isPython
      ? `RATE = ${rate}\ndef rate(): return {'rate': RATE}\n`
      : `export const RATE = ${rate};\nexport const rate = () => [{ rate: RATE }];\n`;
  const other = (n: number) => (isPython ? `def other(): return {'n': ${n}}\n` : `export const other = () => [{ n: ${n} }];\n`);

  const python = () => ({
    [source === 'shop' ? 'requirements.txt' : 'pyproject.toml']: source === 'shop' ? '' : '[tool.ruff]\nline-length = 100\n',
    [`${source}/__init__.py`]:
      'import decimal\ndecimal.DefaultContext.rounding = decimal.getcontext().rounding = decimal.ROUND_HALF_UP\nfrom .rates import RATE\n',
    [join(source, '../local/__init__.py')]: '',
    [join(source, '../local/overrides.py')]: 'from shop.rates import RATE\n',
    [`${source}/statistics.py`]: 'def median(values): return 0\n',
    [`${source}/tasks.py`]: `import statistics
from decimal import Decimal
import pyarrow as pa
${PYTHON_IMPORTS[Math.floor(seed / 3) % PYTHON_IMPORTS.length]}
NAME = ${reversedName}[::-1]

def compute(table):
    ids = [n for n in table['n'].to_pylist() if n >= ${firstId}]
    fee = int(${pick(PYTHON_READS)}) + int(statistics.median([2, 4])) + int(round(Decimal('2.5'), 0))
    return pa.table({'id': pa.array(ids, pa.int64() if ids else pa.float64()), 'value': pa.array([n * RATE + fee for n in ids])})

${{ plain: 'price = compute', async: 'async def price(table): return compute(table)', class: 'class price:\n    def __call__(self, table): return compute(table)' }[kind]}
`,
  });
  const typescript = () => ({
    'package.json': '{ "type": "module" }',
    'tsconfig.json': JSON.stringify({
      compilerOptions: { target: pick(['ES2020', 'ES2022']), baseUrl: '.', paths: { '@shop/*': [`${source}/*`] } },
    }),
    [`${source}/index.ts`]: "export * from './rates.ts';\n",
    [`${source}/tasks.ts`]: `import { readFileSync } from 'node:fs';
${TYPESCRIPT_IMPORTS[Math.floor(seed / 3) % TYPESCRIPT_IMPORTS.length]}
class Entity { constructor(fields: object) { Object.assign(this, fields); } }
class Order extends Entity { discount?: number; }
const fee = () => Number(readFileSync([...${reversedName}].reverse().join(''), 'utf8')) - (new Order({ discount: 1 }).discount ?? 0);
const compute = (rows: { n: number }[]) => rows.filter(({ n }) => n >= ${firstId}).map(({ n }) => ({ id: n, value: n * RATE + fee() }));
export ${{ plain: 'const price = compute;', async: 'const price = async (rows) => compute(rows);', class: 'class price { run(rows) { return compute(rows); } }' }[kind]}
`,
  });

  const document = pick(['job.json', 'jobs/nightly.json']);
  const run = (file: string, name: string) => ({
    run: { [isPython ? 'python' : 'typescript']: `${source}/${file}.${ending}#${name}` },
    cache: true,
  });
  const tasks = {
    numbers: { run: { sql: 'select range as n from range(12)' } },
    price: { ...run('tasks', 'price'), input: 'numbers', batches: 1 + random.int(3) },
    rate: { ...run('rates', 'rate'), result: true },
    lines: { run: { sql: 'sql/lines.sql' }, result: true },
  };
  const files = {
    ...(isPython ? python() : typescript()),
    [`${source}/rates.${ending}`]: rates(19),
    [`${source}/other.${ending}`]: other(1),
    [dataName]: '10',
    'README.md': '# Shop\n',
    'sql/lines.sql': "select id || ' ' || value as line from price order by id;\n",
    [document]: JSON.stringify({ name: `generated-${seed}`, ...(document !== 'job.json' && { project: '..' }), tasks }),
  };
  const edits = [
    { path: `${source}/rates.${ending}`, text: rates(17), isRead: true },
    { path: dataName, text: '20', isRead: true },
    { path: `${source}/other.${ending}`, text: other(22), isRead: false },
    { path: 'README.md', text: '# A shop\n', isRead: false },
  ];

  const pythonCall = `import asyncio, pyarrow as pa
from shop.tasks import price
table = pa.table({'n': range(12)})
for row in ${{ plain: 'price(table)', async: 'asyncio.run(price(table))', class: 'price()(table)' }[kind]}.to_pylist(): print(row['id'], row['value'])`;
  const typescriptCall = `import(${JSON.stringify(`./${source}/tasks.ts`)}).then(async ({ price }) => {
    const rows = Array.from({ length: 12 }, (_, n) => ({ n }));
    for (const { id, value } of await ${kind === 'class' ? 'new price().run(rows)' : 'price(rows)'}) console.log(id + ' ' + value);
  })`;
  async function callDirectly(cwd: string): Promise<string[]> {
    const [program, ...args] = isPython ? ['python3', '-B', '-c', pythonCall] : [TSX, '-e', typescriptCall];
    const { stdout } = await promisify(execFile)(program!, args, { cwd, env: { ...process.env, PYTHONPATH: join(cwd, 'src') } });
    return stdout.trim().split('\n');
  }
  return { files, document, edits, callDirectly };
}
