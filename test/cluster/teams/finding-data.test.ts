/** The Python package and the catalogue have a member's rights. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { lacksJupyter, type Notebook, openNotebook } from '../../helpers/notebook.ts';
import { visitPages } from '../../helpers/pages.ts';
import { lacks } from '../../helpers/requirements.ts';
import { openSecureCluster, type SecureCluster } from '../../helpers/secure-cluster.ts';
import { hasBrowser, WebUi } from '../../helpers/web-ui.ts';

describe.skipIf(lacksJupyter() || lacks('Chromium (/usr/bin/chromium, or set CHROMIUM)', hasBrowser))('a member', () => {
  let test: SecureCluster;
  let notebook: Notebook;
  let place: string;

  beforeAll(async () => {
    [test, place] = await Promise.all([openSecureCluster(), mkdtemp(join(tmpdir(), 'notebook-'))]);
    notebook = await openNotebook(place, { FEITIAN_DIR: test.dir, ...test.ann.variables });
    const tasks = { t: { run: { sql: 'select 1 as secret_label' }, output: { table: 'ads.labels' }, description: 'confidential' } };
    await test.bob.temporal.workflow.execute('fuxiJob', { taskQueue: 'feitian', workflowId: 'ads', args: [{ name: 'campaign', tasks }] });
  });
  afterAll(async () => {
    await Promise.all([notebook?.close(), test?.stop()]);
    await rm(place, { recursive: true });
  });

  it("writes, tries and promotes in a notebook, but not another team's tables", async () => {
    const printed = await notebook.printed(`import feitian
cluster = feitian.connect()
cluster.write('sales.labels', {'id': [1, 2]})
tasks = {'n': {'run': {'sql': 'select count(*) as n from sales.labels'}, 'output': {'table': 'sales.counts'}, 'description': 'of labels'}}
job = cluster.submit({'name': 'counts', 'tasks': tasks}, trial=True).wait()
print(job.table('sales.counts').to_pylist(), job.promote().table('sales.counts').to_pylist())`);
    expect(printed).toBe("[{'n': 2}] [{'n': 2}]\n");
    for (const code of ["cluster.sql('from ads.labels')", "cluster.write('ads.labels', {'id': [1]})", "cluster.job('ads').status()"])
      expect((await notebook.cell(code)).error, code).toMatch(/^FeitianError/);
  });

  it('finds only her own tables in the catalogue', async ({ onTestFinished }) => {
    const ui = await WebUi.open(test.cluster.info.pages!);
    onTestFinished(() => ui.close());
    const visit = visitPages(ui.page, test.cluster.info.pages!);
    await visit.open('data', { search: 'label' });
    await ui.logIn(test.ann.apiKey);
    await visit.shows('#tables', /^(?!.*(ads|secret|campaign)).*2 of 2.*sales\.labels.*sales\.counts.{0,3}fresh/s);
    await visit.open('data', { name: 'sales.counts' });
    await visit.shows('#lineage', /Queryselect count/);
    await visit.open('data', { name: 'ads.labels' });
    await visit.shows('#content', /ads\.labels/);
    await ui.page.locator('[aria-busy=true]').first().waitFor({ state: 'detached' });
    expect(await ui.page.innerText('main')).not.toMatch(/secret|campaign|confidential/);
  });
});
