/** A repository in which one job loads a source, a dbt project builds on it, and a third job reads the models. */

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { TestCluster } from '../../helpers/cluster.ts';
import { DAILY, newRepository } from '../../helpers/repositories.ts';
import { lacks } from '../../helpers/requirements.ts';
import { query } from '../../helpers/short-jobs.ts';
import { dbtPackages, openSmallCluster, projectFile, succeeded } from './dbt-jobs.ts';

let test: TestCluster;
let directory: string;
let packages: string;

const loader = (column: string, value: number) => ({
  name: 'loader',
  schedule: DAILY,
  tasks: { load: query(`select ${value} as ${column}`, { output: { table: 'trips' } }) },
});
const project = (column: string) => ({
  name: 'bikes',
  schedule: DAILY,
  files: {
    'dbt_project.yml': projectFile('bikes'),
    'models/sources.yml': 'sources: [{ name: main, tables: [{ name: trips }] }]',
    'models/stg_trips.sql': `select ${column} as minutes from {{ source('main', 'trips') }}`,
    'models/longest.sql': "{{ config(materialized='table', schema='marts') }} select max(minutes) as n from {{ ref('stg_trips') }}",
  },
  tasks: { build: { run: { dbt: '.' }, requirements: false, env: { PYTHONPATH: packages } } },
});
const reader = {
  name: 'reader',
  schedule: DAILY,
  tasks: { both: query('select minutes, n from bikes.stg_trips, bikes_marts.longest', { output: { table: 'report' } }) },
};

describe.skipIf(lacks('python3'))('the plan of a repository with a dbt project', () => {
  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'feitian-test-dbt-'));
    packages = await dbtPackages();
    test = await openSmallCluster();
  }, 900_000);
  afterAll(async () => {
    await test?.stop();
    await rm(directory, { recursive: true, force: true });
  });

  it('accepts models that no run has built yet, and tries a renamed column through a corrected view', { timeout: 900_000 }, async () => {
    const files = (column: string, value: number) => ({ 'jobs/loader.yaml': loader(column, value), 'jobs/bikes.yaml': project(column) });
    const repository = await newRepository(directory, { FEITIAN_DIR: test.dir }, { ...files('length', 5), 'jobs/reader.yaml': reader });
    expect(await repository.problems('warning')).toContainEqual(
      expect.stringContaining('bikes_marts.longest, unless the job bikes creates it'),
    );
    await repository.apply();
    for (const document of [loader('length', 5), project('length'), reader]) await succeeded(await test.submit(document));

    await repository.commit(files('duration', 7));
    expect(await repository.problems()).toEqual([]);
    expect(await repository.problems('warning')).toContainEqual(expect.stringContaining('gives the view bikes.stg_trips another query'));
    const { trials, diff } = await repository.answer('plan', repository.directory, '--try');
    expect(trials).toMatchObject(['loader', 'bikes', 'reader'].map((job) => ({ job, outcome: 'succeeded' })));
    expect(diff.outputs).toContainEqual(expect.objectContaining({ name: 'bikes.stg_trips', view: 'has another query' }));
    const { rows } = diff.outputs.find(({ name }: { name: string }) => name === 'report');
    expect(rows).toMatchObject({ removed: { examples: ['minutes = 5, n = 5'] }, added: { examples: ['minutes = 7, n = 7'] } });
  });
});
