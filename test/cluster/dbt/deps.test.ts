/** `dbt deps` on a host that has a proxy and a private authority. */
import { expect, it, onTestFinished } from 'vitest';
import { openCluster } from '../../helpers/cluster.ts';
import { startCompanyNetwork } from '../../helpers/company-network.ts';
import { lacks } from '../../helpers/requirements.ts';
import { shortJobs } from '../../helpers/short-jobs.ts';
import { dbtPackages, projectFile } from './dbt-jobs.ts';

it.skipIf(lacks('python3'))("dbt deps gets the host's proxy and authorities, and models don't", { timeout: 900_000 }, async () => {
  const env = { PYTHONPATH: await dbtPackages() };
  const network = await startCompanyNetwork();
  onTestFinished(() => network.stop());
  const cluster = await openCluster({ nodes: 1, memoryMiBPerNode: 4_096, env: network.variables });
  onTestFinished(() => cluster.stop());
  const { url } = await network.addRepository({
    'dbt_project.yml': 'name: shared\n',
    'macros/answer.sql': '{% macro answer() %}42{% endmacro %}',
  });
  const files = {
    'dbt_project.yml': projectFile('shop'),
    'packages.yml': JSON.stringify({ packages: [{ git: url, revision: 'main' }] }),
    'models/seen.sql': `select {{ shared.answer() }} as answer, '{{ env_var("https_proxy", "none") }}' as proxy`,
  };
  const { run, sql } = shortJobs(() => cluster, 'shop');
  await run({ build: { run: { dbt: '.' }, requirements: false, env } }, { files });
  expect(await sql('from shop.seen')).toEqual([[42, 'none']]);
});
