/** The Python package, in a Jupyter kernel. */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { openCluster, outputLines, type TestCluster } from '../../helpers/cluster.ts';
import { lacksJupyter, type Notebook, openNotebook } from '../../helpers/notebook.ts';
import { Page } from '../../helpers/page.ts';
import { RUN_SEED } from '../../helpers/seeds.ts';
import { ROOT } from '../../runner/paths.ts';

describe.skipIf(lacksJupyter())('a notebook', () => {
  let test: TestCluster;
  let notebook: Notebook;
  let guide: Page;
  let place: string;

  beforeAll(async () => {
    test = await openCluster({ nodes: 1 });
    place = join(test.dir, 'my notebooks');
    await mkdir(join(place, 'jobs'), { recursive: true });
    guide = await Page.open('notebooks.md', place);
    notebook = await openNotebook(place, { FEITIAN_DIR: test.dir, TZ: 'America/New_York' });
  });
  afterAll(() => Promise.all([notebook?.close(), test?.stop()]));

  it('runs the examples of the guide', async () => {
    for (const title of ['Write and query', 'Change some rows', 'Run a job'])
      expect(await notebook.printed(guide.blocks(title, 'python')[0]!)).toBe(guide.blocks(title, '')[0]);
    expect(await notebook.printed("print(len(cluster.sql('from totals')))")).toBe('2\n');
    const { version } = JSON.parse(await readFile(join(ROOT, 'package.json'), 'utf8'));
    expect(await notebook.printed("from importlib import metadata; print(metadata.version('feitian'))")).toBe(`${version}\n`);
  });

  it('gets generated values back with their types, from a table and as named values', () =>
    notebook.printed(`
import datetime as dt, decimal, random, polars, pyarrow as pa
r = random.Random(${RUN_SEED})
moment = lambda: dt.datetime(1900, 1, 1) + dt.timedelta(microseconds=r.randrange(6 * 10**15))
text = lambda: ''.join(r.choices(["'", '"', '$x', '\\\\', ';', '--', '\\n', '\\0', '飞', '007', ' '], k=r.randrange(5)))
kinds = {
    pa.int8(): lambda: r.randint(-128, 127),
    pa.int64(): lambda: r.randint(-2**63, 2**63 - 1),
    pa.uint64(): lambda: r.randrange(2**64),
    pa.float32(): lambda: r.randrange(99) / 4,
    pa.float64(): lambda: r.choice([r.random() * 1e-300, float('inf'), -r.random()]),
    pa.decimal128(30, 10): lambda: decimal.Decimal(r.randint(-10**20, 10**20)).scaleb(-10),
    pa.bool_(): lambda: r.random() < 0.5,
    pa.string(): text,
    pa.binary(): lambda: r.randbytes(4),
    pa.date32(): lambda: moment().date(),
    pa.time64('us'): lambda: moment().time(),
    pa.timestamp('us'): moment,
    pa.timestamp('us', 'UTC'): lambda: moment().replace(tzinfo=dt.timezone.utc),
    pa.duration('us'): lambda: dt.timedelta(milliseconds=r.randrange(10**12)),
    pa.list_(pa.float32()): lambda: [r.randrange(9) / 2 for _ in range(r.randrange(3))],
    pa.struct({'a': pa.int32(), 'b c': pa.list_(pa.string())}): lambda: {'a': r.randrange(9), 'b c': [text()]},
}
given = pa.table({f'{i} "of" {kind}': pa.array([make() if r.random() < 0.9 else None for _ in range(200)], kind)
    for i, (kind, make) in enumerate(kinds.items())}).append_column('n', pa.array(range(200)))
cluster.write('generated', given.slice(0, 100))
cluster.write('generated', polars.from_arrow(given.slice(100)), append=True)
found = cluster.sql('from generated order by n')
assert found.schema == given.schema, found.schema
assert found.to_pylist() == given.to_pylist()
values = {f'v{i}': make() for i, make in enumerate(list(kinds.values())[:-1])} | {f't{i}': text() for i in range(30)}
found = cluster.sql('select ' + ', '.join(f'\${name} as {name}' for name in values), **values).to_pylist()
assert found == [values], (found, values)
exact = pandas.Timestamp('2026-01-01 00:00:00.123456789')
cluster.write('exact', pandas.DataFrame({'t': [exact, exact.floor('us')]}))
for t in exact, exact.to_datetime64():
    assert cluster.sql('from exact where t = $t', t=t).to_pandas().t.tolist() == [exact]
assert cluster.sql('from exact where t in $t', t=pandas.Series([exact, pandas.NaT]).to_numpy()).to_pandas().t.tolist() == [exact]
`));

  it('has no limit of rows', async () => {
    const code = `cluster.write('many', pandas.DataFrame({'n': range(2_000_000)}))
print(cluster.sql('from many').to_pandas().n.sum())`;
    expect(await notebook.printed(code)).toBe(`${1_000_000 * 1_999_999}\n`);
  });

  it('says what is wrong, and leaves the table as it was', async () => {
    for (const [code, error] of Object.entries({
      "cluster.sql('select nope from orders')": /FeitianError: .*nope/s,
      "cluster.sql('from orders where city = $city')": /no value for \$city/,
      "cluster.sql('select $t', t=pandas.Timedelta(1).to_timedelta64())": /ValueError: .*nanoseconds/,
      "cluster.sql('select 1; drop table orders')": /exactly one statement/,
      "cluster.write('orders', {'id': [9], 'colour': ['red']}, append=True)": /JobFailed: .*colour/s,
      "cluster.write('orders', {'p': [1, 'a']})": /RefusedData: the column "p"/,
      "cluster.submit({'name': 'x', 'tasks': {'a': {'rum': 1}}}).wait()": /rum/,
      "feitian.connect('/nonexistent')": /FeitianError: .*nonexistent/,
    }))
      expect((await notebook.cell(code)).error, code).toMatch(error);
    expect(await notebook.printed("print(len(cluster.sql('from orders')))")).toBe('3\n');
  });

  it("sends a document's project, shows the progress, and raises the job's error", async () => {
    await writeFile(join(place, 'jobs/score.py'), 'def score(table):\n    return [{"share": 1 / (len(table) - 3)}]\n');
    await writeFile(
      join(place, 'jobs/score.yaml'),
      'name: score\ntasks:\n  scores: { run: { python: "score.py#score" }, input: { table: orders }, output: { table: scores } }\n',
    );
    const { error, stderr } = await notebook.cell("cluster.submit('jobs/score.yaml', trial=True).wait()");
    expect(error).toMatch(/^JobFailed: .*ZeroDivisionError/s);
    expect(stderr).toContain('scores');
    const again = `cluster.write('orders', [{'id': 4}], append=True)
print(cluster.submit('jobs/score.yaml', trial=True).wait().table('scores').to_pylist())`;
    expect(await notebook.printed(again)).toBe("[{'share': 1.0}]\n");
    expect((await notebook.cell("cluster.sql('from scores')")).error).toMatch(/scores/);
  });

  it('leaves a job running after an interrupt', async () => {
    const { error } = await notebook.cell(`import threading
job = cluster.submit({'name': 'slow', 'tasks': {'a': {'run': {'command': ['sleep', '600']}}}})
threading.Timer(2, print, ['interrupt me']).start()
job.wait()`);
    expect(error).toMatch(/^KeyboardInterrupt/);
    expect(await notebook.printed("print(job.status()['status']); job.cancel()")).toBe('RUNNING\n');
    expect((await notebook.cell('job.wait()')).error).toMatch(/^JobFailed: .*cancel/i);
  });

  it("runs a job as the child of a Python workflow, in that workflow's trace", async () => {
    await writeFile(join(place, 'nightly.py'), guide.blocks('A job in your own workflow', 'python')[0]!);
    const { address, namespace } = test.cluster.info.temporal;
    const trace = await notebook.printed(`
from nightly import Nightly
from opentelemetry import trace
from opentelemetry.sdk.trace import TracerProvider
from temporalio.client import Client
from temporalio.contrib.opentelemetry import TracingInterceptor
from temporalio.worker import Worker
trace.set_tracer_provider(TracerProvider())
client = await Client.connect('${address}', namespace='${namespace}', interceptors=[TracingInterceptor()])
document = {'name': 'traced', 'tasks': {'a': {'run': {'command': ['sh', '-c', 'echo $TRACEPARENT']}, 'output': '/traced'}}}
async with Worker(client, task_queue='nightly', workflows=[Nightly]):
    with trace.get_tracer('test').start_as_current_span('night') as span:
        await client.execute_workflow(Nightly.run, document, id='nightly', task_queue='nightly')
print(f'{span.get_span_context().trace_id:032x}', end='')`);
    expect(await outputLines(test.pangu, '/traced')).toEqual([expect.stringContaining(`00-${trace}-`)]);
  });
});
