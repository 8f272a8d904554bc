/** Installs and runs the default libraries of a dbt task on nodes with each of the Pythons that `.ci/install versions` installs. */
import { existsSync } from 'node:fs';
import { delimiter } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { openCluster } from '../../helpers/cluster.ts';
import { lacks } from '../../helpers/requirements.ts';
import { shortJobs } from '../../helpers/short-jobs.ts';

const TIMEOUT_MS = 900_000;

const FILES = {
  'dbt_project.yml': 'name: shop\nprofile: shop\n',
  'seeds/orders.csv': 'id,amount\n1,10\n2,20\n',
  'models/total.sql': "{{ config(materialized='incremental') }} select sum(amount)::int as amount from {{ ref('orders') }}",
  'models/checks.yml': JSON.stringify({ models: [{ name: 'total', columns: [{ name: 'amount', data_tests: ['not_null'] }] }] }),
  'models/interpreter.py': `import sys
def model(dbt, session):
    dbt.config(materialized="table")
    return session.sql(f"select {sys.version_info.minor} as minor")
`,
};

describe.each([
  { name: '3.10', pythons: ['python-3.10'], minor: 10 },
  { name: '3.14', pythons: ['python-3.14'], minor: 14 },
  // DuckDB has no wheels for these two, so the task gets another Python of the node.
  { name: 'too old', pythons: ['oldest', 'python-3.10'], minor: 10 },
  { name: 'too new', pythons: ['newest', 'python-3.10'], minor: 10 },
])('a node whose python3 is $name', ({ pythons, minor }) => {
  const directories = pythons.map((name) => `/opt/feitian-versions/${name}/bin`);
  const testIfInstalled = test.skipIf(lacks(`the Pythons ${pythons.join(' and ')}`, directories.every(existsSync)));

  testIfInstalled('builds a dbt project with the default libraries', { timeout: TIMEOUT_MS }, async () => {
    const env = { PATH: [...directories, process.env.PATH].join(delimiter) };
    const cluster = await openCluster({ nodes: 1, memoryMiBPerNode: 4_096, env });
    onTestFinished(() => cluster.stop());
    const { run, sql } = shortJobs(() => cluster, 'shop');
    await run({ build: { run: { dbt: '.' } } }, { files: FILES });
    expect(await sql('select amount, minor from shop.total, shop.interpreter')).toEqual([[30, minor]]);
  });
});
