/** `cluster.write` of the Python package, in a Jupyter kernel. */
import { copyFile, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { LENT_DIRECTORY } from '../../../services/base/lent-directory.ts';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { eventually } from '../../helpers/eventually.ts';
import { lacksJupyter, type Notebook, openNotebook } from '../../helpers/notebook.ts';
import { RUN_SEED } from '../../helpers/seeds.ts';
import { feitian } from '../../infra/feitian.ts';

const SET_UP = `import datetime as dt, feitian, json, frames, numpy, pandas, polars, pyarrow as pa, re, subprocess, sys
cluster = feitian.connect()
types = lambda table: [f"{row['column_name']} {row['column_type']}" for row in cluster.sql(f'describe {table}').to_pylist()]
texts = lambda query: [list(row.values()) for row in cluster.sql(f'select columns(*)::varchar from ({query})').to_pylist()]
libraries = [f'{module.__name__}=={module.__version__}' for module in (numpy, pandas, polars, pa)]
def returning(form, **more):
    values = [{'form': form, 'seed': ${RUN_SEED}}]
    return {'run': {'python': 'frames.py#make'}, 'forEach': values, 'requirements': libraries, 'retry': {'maxAttempts': 1}, **more}`;

describe.skipIf(lacksJupyter())("a notebook's write", () => {
  let test: TestCluster;
  let notebook: Notebook;

  const json = async (expression: string): Promise<unknown> => JSON.parse(await notebook.printed(`print(json.dumps(${expression}))`));
  const rowsOf = (query: string): Promise<unknown> => json(`texts(${JSON.stringify(query)})`);
  const command = async (...args: string[]) => JSON.parse((await feitian([...args, '--json'], { FEITIAN_DIR: test.dir })).stdout);

  async function write(args: string): Promise<{ id: string; undo: string; warnings: string[] }> {
    const { stderr, error } = await notebook.cell(`assert cluster.write(${args}) is None`);
    expect(error).toBeUndefined();
    const [undo, id] = /cluster\.job\('(.*)'\)\.undo\(\)/.exec(stderr)!;
    return { id: id!, undo, warnings: stderr.split('\n').filter((line) => line.startsWith('warning: ')) };
  }

  beforeAll(async () => {
    test = await openCluster({ nodes: 1 });
    const place = join(test.dir, 'notebooks');
    await mkdir(place);
    await copyFile(join(import.meta.dirname, 'frames.py'), join(place, 'frames.py'));
    notebook = await openNotebook(place, { FEITIAN_DIR: test.dir, TZ: 'America/New_York' });
    await notebook.printed(SET_UP);
  });
  afterAll(() => Promise.all([notebook?.close(), test?.stop()]));

  it('gives the table that a function gives with the same generated data', () =>
    notebook.printed(`
cluster.submit({'name': 'forms', 'tasks': {form: returning(form, output={'table': f'job_{form}'}) for form in frames.FORMS}}).wait()
for form in frames.FORMS:
    cluster.write(f'own_{form}', frames.make(form, ${RUN_SEED}))
    own, job = [(types(table), texts(f'from {table}')) for table in (f'own_{form}', f'job_{form}')]
    assert own == job and own[1], (form, own, job)`));

  it('refuses what a function is refused, with the same reason', () =>
    notebook.printed(`
def reason(action):
    try:
        action()
    except (feitian.JobFailed, TypeError) as error:
        return re.search('the column "v" .*', str(error))[0]
for form in frames.REFUSED:
    own = reason(lambda: cluster.write('refused', frames.make(form, ${RUN_SEED})))
    job = reason(lambda: cluster.submit({'name': form, 'tasks': {'a': returning(form, output={'table': 'refused'})}}).wait())
    assert own and job and job.startswith(own), (form, own, job)`));

  it('takes a dictionary of columns, and a table that only exports Arrow', async () => {
    const columns = `{'n': range(2), 'at': [dt.datetime(2026, 1, 1), frames.EXACT], 'note': ['a', float('nan')], 'small': numpy.int8([1, 2]),
      'tag': pandas.Categorical(['x', None]), 'p': polars.Series([0.5, None]), 'a': pa.chunked_array([[1], [2]])}`;
    await write(`'forms', ${columns}`);
    expect(await rowsOf('from forms')).toEqual([
      ['0', '2026-01-01 00:00:00', 'a', '1', 'x', '0.5', '1'],
      ['1', '2026-01-01 01:02:03.123456789', null, '2', null, null, '2'],
    ]);
    await write("'forms', {'n': [*range(70_000), 0.5]}");
    expect(await rowsOf('select count(*), sum(n) from forms')).toEqual([['70001', '2449965000.5']]);
    await write("'My Forms', type('Other', (), {'__arrow_c_stream__': pa.table({'n': [7]}).__arrow_c_stream__})()");
    expect(await rowsOf('from "My Forms"')).toEqual([['7']]);
    expect((await notebook.cell("cluster.write('forms', {'a': [1], 'b': [1, 2]})")).error).toMatch(/different lengths.*\[dictionary\]/);
  });

  it('keeps an index of dates, and warns of one of integers that may be data', async () => {
    expect((await write("'indexed', pandas.Series([5], pandas.to_datetime(['2026-01-31 08:00']))")).warnings).toEqual([]);
    expect(await rowsOf('from indexed')).toEqual([['2026-01-31 08:00:00', '5']]);
    expect((await write("'indexed', pandas.DataFrame({'n': [5, 6]}, [1, 0])")).warnings).toEqual([]);
    expect((await write("'indexed', pandas.DataFrame({'n': [5, 6]}, [2025, 2026])")).warnings).toEqual([expect.stringContaining('index')]);
  });

  it.each([
    ['date', 'dt.datetime(2026, 1, 1, 5)', /does not fit/],
    ['timestamp', 'frames.EXACT', /does not fit/],
    ['timestamp', 'dt.datetime(2026, 1, 1, tzinfo=frames.BERLIN)', /has a time zone/],
    ['time[]', '[dt.time(1, tzinfo=dt.timezone(dt.timedelta(hours=2)))]', /has a time zone/],
  ])('does not cut a value for a column of the type %s: %s', async (type, value, message) => {
    const code = `cluster.sql('create or replace table narrow (v ${type})'); cluster.write('narrow', {'v': [${value}]}, append=True)`;
    expect((await notebook.cell(code)).error).toMatch(message);
  });

  it('gives a JSON column only the keys of each object', async () => {
    await notebook.printed("cluster.sql('create table documents (doc json)')");
    await write("'documents', [{'doc': {'a': 1}}, {'doc': {'a': 0.5, 'b': 2}}], append=True");
    expect(await rowsOf('from documents')).toEqual([['{"a":1}'], ['{"a":0.5,"b":2}']]);
  });

  it('replaces the columns of a table from SQL, keeps its past versions, and can be undone', async () => {
    await notebook.printed(`cluster.sql("create table made as select 1 as id, 'a' as note")`);
    const { id, undo, warnings } = await write("'made', {'id': ['x'], 'size': [2.5]}");
    expect([warnings, await json("types('made')")]).toEqual([[], ['id VARCHAR', 'size DOUBLE']]);
    expect(await rowsOf('from made at (version => 1)')).toEqual([['1', 'a']]);
    expect((await test.temporal.workflow.getHandle(id).describe()).type).toBe('fuxiJob');
    await eventually(async () => expect(await test.pangu.glob(`${LENT_DIRECTORY}/*`, { directories: true })).toEqual([]));
    expect((await command('lineage', 'made')).records).toMatchObject([{ workflowId: id, freshness: 'fresh', inputs: [] }]);
    await notebook.printed(undo);
    expect([await json("types('made')"), await rowsOf('from made')]).toEqual([['id INTEGER', 'note VARCHAR'], [['1', 'a']]]);
  });

  it('prints nothing in a script, which finds the job in last_write', async () => {
    const script = "import feitian; c = feitian.connect(); [c.write('quiet', {'n': [n]}) for n in (1, 2)]; c.last_write.undo()";
    const run = `subprocess.run([sys.executable, '-c', "${script}"], check=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)`;
    expect(await json(`${run}.stdout`)).toBe('');
    expect(await rowsOf('from quiet')).toEqual([['1']]);
  });

  it('merges by a key, and replaces a partition', async () => {
    await write("'stock', {'item': ['cups', 'tea'], 'n': [4, 9]}, partition={'day': dt.date(2026, 3, 1)}");
    await write("'stock', {'item': ['pots'], 'n': [1]}, partition={'day': '2026-03-02'}");
    await write("'stock', {'item': ['tea'], 'n': [2]}, partition={'day': '2026-03-02'}");
    for (const n of [6, 7])
      expect((await write(`'stock', {'item': 'tea', 'n': ${n}}, partition={'day': '2026-03-01'}, key='item'`)).warnings).toEqual([]);
    const twice = await notebook.cell("cluster.write('stock', [{'item': 'a', 'n': 1, 'day': dt.date.today()}] * 2, key=['item'])");
    expect(twice.error).toMatch(/^JobFailed: .*more than once/s);
    expect(await rowsOf('from stock order by day, item')).toEqual([
      ['cups', '4', '2026-03-01'],
      ['tea', '7', '2026-03-01'],
      ['tea', '2', '2026-03-02'],
    ]);
    await write("'stock', [], partition={'day': '2026-03-01'}");
    expect(await rowsOf('select n from stock')).toEqual([['2']]);
  });

  it("warns each time of a job's table, whose partitions stay", async () => {
    const run = (day: string): Promise<unknown> =>
      test
        .submit({ name: 'daily', tasks: { a: { run: { sql: 'select 1 as n' }, output: { table: 'visits', partition: { day } } } } })
        .then((handle) => handle.result());
    await run('2026-03-01');
    await run('2026-03-02');
    const filtered = `'visits', cluster.sql("from visits where day = '2026-03-02'")`;
    for (const args of [filtered, filtered, `${filtered}, append=True`])
      expect((await write(args)).warnings).toEqual([expect.stringContaining('visits is the output of the job daily')]);
    await run('2026-03-02');
    await run('2026-03-03');
    expect(await rowsOf('select day from visits order by day')).toEqual([['2026-03-02'], ['2026-03-03']]);
  });

  it('is cancelled by an interrupt while its job waits', async () => {
    const hog = await test.submit({
      name: 'hog',
      tasks: { a: { run: { command: ['sleep', '600'] }, instances: 64, backup: { enabled: false } } },
    });
    const progress = () => hog.query<{ tasks: Record<string, { running: number }> }>('progress');
    await eventually(async () => expect((await progress()).tasks.a!.running).toBeGreaterThan(0));
    const { error } = await notebook.cell(`import threading
def interrupt_when_listed():
    while 'write-late' not in subprocess.run([*cluster._command.program, 'job', 'list'], capture_output=True, text=True).stdout: pass
    print('interrupt me')
threading.Thread(target=interrupt_when_listed).start()
cluster.write('late', {'n': [1]})`);
    expect(error).toMatch(/^KeyboardInterrupt/);
    const { id } = (await command('job', 'list')).find(({ id }: { id: string }) => id.startsWith('write-late'));
    await expect(test.temporal.workflow.getHandle(id).result()).rejects.toThrow(/cancel/i);
    await hog.cancel();
  });
});
