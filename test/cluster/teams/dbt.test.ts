/** A member's dbt project on a secure cluster. Only its run shows which tables it reads and writes. */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { newId } from '../../../services/base/ids.ts';
import { installationPaths, sandboxProblem } from '../../../services/sandbox/client.ts';
import { failureOf } from '../../helpers/cluster.ts';
import { lacks } from '../../helpers/requirements.ts';
import { type Member, openSecureCluster, type SecureCluster } from '../../helpers/secure-cluster.ts';
import { query } from '../../helpers/short-jobs.ts';
import { lacksFirewall } from '../../services/sandbox/connect-as.ts';
import { dbtJobs, projectFile, succeeded } from '../dbt/dbt-jobs.ts';

const canSandbox = (await sandboxProblem(installationPaths())) === undefined;

describe.skipIf(lacksFirewall() || lacks('a checkout that all users may read', canSandbox) || lacks('python3'))('dbt in a team', () => {
  let secure: SecureCluster;
  beforeAll(async () => {
    secure = await openSecureCluster({ memoryMiBPerNode: 8_192 });
  });
  afterAll(() => secure?.stop());

  const { sql, kindsIn } = dbtJobs(() => secure);
  const submit = ({ temporal }: Member, document: object) =>
    temporal.workflow.start('fuxiJob', { taskQueue: 'feitian', workflowId: newId('dbt'), args: [document] });
  const load = async (member: Member, table: string, n: number) =>
    succeeded(await submit(member, { name: `load-${n}`, tasks: { load: query(`select ${n} as n`, { output: { table } }) } }));
  const build = (models: Record<string, string>) =>
    submit(secure.ann, {
      name: 'models',
      tasks: { build: { run: { dbt: '.' }, output: { schema: 'sales' }, retry: { maxAttempts: 1 } } },
      files: {
        'dbt_project.yml': projectFile('models', 'models: { +materialized: table }'),
        'models/sources.yml': 'sources: [{ name: sales, tables: [{ name: orders }] }, { name: ads, tables: [{ name: clicks }] }]',
        'macros/schemas.sql': '{% macro generate_schema_name(name, node) %}{{ name or target.schema }}{% endmacro %}',
        ...models,
      },
    });

  it("runs in the sandbox, and neither reads nor writes another team's tables", { timeout: 1_200_000 }, async () => {
    await load(secure.ann, 'sales.orders', 1);
    await load(secure.bob, 'ads.clicks', 2);
    const own = {
      'models/log.sql': "{{ config(materialized='incremental') }} select * from {{ source('sales', 'orders') }}",
      'models/runner.py': 'import os\ndef model(dbt, session):\n    return session.sql(f"select {os.getuid()} as uid")',
    };
    await succeeded(await build(own));
    await succeeded(await build(own));
    expect(await sql('select n, uid > 0 from sales.log, sales.runner')).toEqual([
      [1, true],
      [1, true],
    ]);

    const refusalOf = async (model: string) => failureOf(await build({ 'models/other.sql': model }));
    const denied = { type: 'PermissionDenied', message: expect.stringContaining('ads') };
    expect(await refusalOf("select * from {{ source('ads', 'clicks') }}")).toMatchObject(denied);
    expect((await refusalOf('select * from ads.clicks')).message).toContain('clicks');
    expect(await refusalOf("{{ config(schema='ads') }} select 3 as n")).toMatchObject(denied);
    expect(await refusalOf("{{ config(schema='ads', alias='clicks') }} select 3 as n")).toMatchObject(denied);
    expect(Object.keys(await kindsIn('ads', 'sales')).sort()).toEqual(['ads.clicks', 'sales.log', 'sales.orders', 'sales.runner']);
    expect(await sql('from ads.clicks')).toEqual([[2]]);
  });
});
