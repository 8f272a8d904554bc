/** The Python driver alone, on a file that has the sources. */

import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { DuckDBInstance } from '@duckdb/node-api';
import { afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { type Model, requestOf } from '../../../services/fuxi/duckdb/run-dbt.ts';
import { USUAL_LAYOUT } from '../../../services/fuxi/duckdb-contract.ts';
import { copyPackage, pythonMain } from '../../../services/fuxi/functions/own-package.ts';
import { lacks } from '../../helpers/requirements.ts';
import { dbtPackages, projectFile, table } from './dbt-jobs.ts';

const DRIVER_SOURCE = new URL('../../../services/fuxi/duckdb/python', import.meta.url);

let directory: string;
let packages: string;

const databaseFile = (): string => join(directory, 'feitian.duckdb');

async function sql(statements: string): Promise<unknown[]> {
  const instance = await DuckDBInstance.create(databaseFile());
  const connection = await instance.connect();
  const result = await connection.runAndReadAll(statements);
  connection.closeSync();
  instance.closeSync();
  return result.getRowsJS();
}

interface Given {
  sources?: string[];
  spellings?: Record<string, string>;
  select?: string;
}

async function build(files: Record<string, string>, { sources = [], spellings = {}, select }: Given) {
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(join(directory, path)), { recursive: true });
    await writeFile(join(directory, path), text);
  }
  copyPackage(DRIVER_SOURCE, join(directory, 'driver/driver'));
  const [program, ...args] = pythonMain('driver.main', join(directory, 'driver'));
  const env = { ...process.env, PYTHONPATH: packages, FEITIAN_DUCKDB: databaseFile(), DO_NOT_TRACK: '1' };
  const needs = { schemas: ['public', 'raw', 'shop'], sources, own: [], unnamed: {}, layout: { ...USUAL_LAYOUT, spellings } };
  const duckdb = { schema: 'shop', dbt: { project: '.', target: 'prod', select } };
  const request = requestOf(
    duckdb,
    { needs, stored: {}, state: { definitions: {}, lastRuns: {} } },
    { cpu: 1, memoryMiB: 1_024, virtual: {} },
  );
  const running = promisify(execFile)(program!, args, { cwd: directory, env });
  running.child.stdin!.end(`${JSON.stringify(request)}\n${JSON.stringify({ relations: [], models: [], unordered: [], stubs: [] })}\n`);
  const { stdout } = await running;
  const last = JSON.parse(stdout.trim().split('\n').at(-1)!);
  expect(last).toMatchObject({ end: { lacksInputs: false } });
  return last.end.models as Record<string, Model>;
}

describe.skipIf(lacks('python3'))('the driver of dbt', { timeout: 180_000 }, () => {
  beforeAll(async () => {
    packages = await dbtPackages();
  }, 900_000);
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'feitian-test-dbt-'));
  });
  afterEach(() => rm(directory, { recursive: true, force: true }));

  it('finds the parents that a model reads without ref() or source(), although another model has named them', async () => {
    await sql(`create schema raw; create table raw.a as select 1 as n; create table raw."B b" as from raw.a; create table c as from raw.a;
      create macro all_a() as table from raw.a; create macro through() as table from all_a()`);
    const sources = [
      { name: 'raw', tables: [{ name: 'a' }, { name: 'b', identifier: 'B b' }] },
      { name: 'main', tables: [{ name: 'c' }] },
    ];
    const files = {
      'dbt_project.yml': projectFile('shop'),
      'models/sources.yml': JSON.stringify({ sources }),
      'models/a.sql': table("from {{ source('raw', 'a') }}, {{ source('raw', 'b') }}, {{ source('main', 'c') }} select 1 as n"),
      'models/named.sql': table("select * from {{ ref('a') }}"),
      'models/quoted.sql': table('select * from RAW . "B b"'),
      'models/bare.sql': table('select * from c'),
      'models/bare_view.sql': "-- After {{ ref('named') }}.\nselect * from a",
      'models/asking.sql': "{{ config(materialized='ephemeral') }} select {{ run_query('from raw.a')[0][0] if execute }} as n",
      'models/asked.sql': table("select * from {{ ref('asking') }}"),
      'models/hooked.sql': table('select 1 as n', "post_hook='insert into {{ this }} from raw.a'"),
      'models/called.sql': table('select * from through()'),
      'models/computed.sql': table("select * from query_table('ra' || 'w.a')"),
    };
    const models = await build(files, { sources: ['c', 'raw.a', 'raw.b b'], spellings: { 'raw.b b': 'B b' } });
    const parents = Object.fromEntries(Object.entries(models).map(([name, model]) => [name, model.parents]));
    expect(parents).toEqual({
      'shop.a': ['c', 'raw.a', 'raw.b b'],
      'shop.named': ['shop.a'],
      'shop.quoted': ['raw.b b'],
      'shop.bare': ['c'],
      'shop.bare_view': ['shop.a', 'shop.named'],
      'shop.asked': ['raw.a'],
      'shop.hooked': ['raw.a'],
      'shop.called': ['raw.a'],
      'shop.computed': ['c', 'raw.a', 'raw.b b'],
    });
  });

  it('loads a seed before the readers of its source, runs each hook once, and selects no more than dbt does', async () => {
    await sql('create table calls (hook text)');
    const hooks = ['start', 'end'].map((hook) => `on-run-${hook}: "insert into main.calls values ('${hook}')"`);
    const files = {
      'dbt_project.yml': projectFile('shop', hooks.join('\n')),
      'seeds/rates.csv': 'rate\n7\n',
      'models/sources.yml': JSON.stringify({ sources: [{ name: 'shop', tables: [{ name: 'rates' }] }] }),
      'models/copied.sql': table("select * from {{ source('shop', 'rates') }}"),
      'models/unselected.sql': table("select * from {{ source('shop', 'rates') }}"),
    };
    const models = await build(files, { select: 'copied resource_type:seed+' });
    expect(Object.keys(models)).toEqual(['shop.rates', 'shop.copied']);
    expect(await sql('from shop.copied')).toEqual([[7]]);
    expect(await sql('from calls')).toEqual([['start'], ['end']]);
  });
});
