import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { LENT_DIRECTORY } from '../../../services/base/lent-directory.ts';
import { lacksJupyter, type Notebook, openNotebook } from '../../helpers/notebook.ts';
import { openSecureCluster, type SecureCluster } from '../../helpers/secure-cluster.ts';

describe.skipIf(lacksJupyter())('a member', () => {
  let test: SecureCluster;
  let notebook: Notebook;
  let place: string;

  beforeAll(async () => {
    [test, place] = await Promise.all([openSecureCluster(), mkdtemp(join(tmpdir(), 'notebook-'))]);
    notebook = await openNotebook(place, { FEITIAN_DIR: test.dir, ...test.ann.variables });
    await notebook.printed('import feitian; cluster = feitian.connect()');
  });
  afterAll(async () => {
    await Promise.all([notebook?.close(), test?.stop()]);
    await rm(place, { recursive: true });
  });

  it("writes, merges and undoes in a notebook, in her team's quota group", async () => {
    const printed = "print(cluster.sql('from sales.labels order by id').to_pydict())";
    await notebook.printed("cluster.write('sales.labels', {'id': [1, 2], 'label': ['a', 'b']})");
    const { stdout, stderr } = await notebook.cell(`cluster.write('sales.labels', [{'id': 2, 'label': 'c'}], key='id'); ${printed}`);
    expect(stdout, stderr).toBe("{'id': [1, 2], 'label': ['a', 'c']}\n");
    const [undo, id] = /cluster\.job\('(.*)'\)\.undo\(\)/.exec(stderr)!;
    expect((await test.bob.feitian('job', 'undo', id!)).code).toBe(1);
    expect(await notebook.printed(`${undo}; ${printed}`)).toBe("{'id': [1, 2], 'label': ['a', 'b']}\n");
  });

  it("can't write another team's table", async () => {
    expect((await notebook.cell("cluster.write('ads.labels', {'id': [1]})")).error).toMatch(/^FeitianError: PermissionDenied/);
  });

  it.each([LENT_DIRECTORY, `${LENT_DIRECTORY}/*`, `${LENT_DIRECTORY}/${'?'.repeat(32)}`])("can't read uploads as %s", async (input) => {
    const tasks = { rows: { run: { sql: 'from input' }, input, output: { table: 'sales.others' } } };
    const run = test.ann.temporal.workflow.execute('fuxiJob', {
      taskQueue: 'feitian',
      workflowId: 'others',
      args: [{ name: 'others', tasks }],
    });
    await expect(run).rejects.toMatchObject({ cause: { details: expect.stringContaining(`${LENT_DIRECTORY}:read`) } });
  });
});
