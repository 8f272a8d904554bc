/**
 * Generated nights of a dlt program. The tables must have the service's records as of the last published load, and the next load must ask only
 * for later ones. `FEITIAN_SEED` chooses the order and the records, and `FEITIAN_TEST_NIGHTS` asks for more nights.
 */

import type { WorkflowHandle } from '@temporalio/client';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { failureOf, progressOf, type TestCluster } from '../../helpers/cluster.ts';
import { lacks } from '../../helpers/requirements.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../helpers/seeds.ts';
import { query } from '../../helpers/short-jobs.ts';
import { CrmService, KILL_POINTS, type KillPoint, LOAD_PROGRAM, type Records } from './crm-service.ts';
import { dbtJobs, openSmallCluster, succeeded } from './dbt-jobs.ts';
import { drawNights, NIGHTS_TIMEOUT_MS } from './draw-nights.ts';

const TABLES = ['crm.events', 'crm.customers', 'crm.customers__tags'];

let test: TestCluster;
const { start, sql, promote, undo, versionOf, kindsIn } = dbtJobs(() => test, 'sync');
const random = seededRandom(RUN_SEED);
const service = new CrmService(random);

/** The runs that are not undone, each with the records that it has published. */
const publications: { run: WorkflowHandle; records: Records }[] = [];
const published = (): Records => publications.at(-1)?.records ?? { events: [], customers: [] };

function startLoad(laterTasks: object = {}, more: object = {}): Promise<WorkflowHandle> {
  const load = { run: { command: ['python', 'load.py'] }, output: { schema: 'crm' }, requirements: ['dlt'], env: { CRM_URL: service.url } };
  return start({ load, ...laterTasks }, { files: { 'load.py': LOAD_PROGRAM }, ...more });
}

function expectPublishedCursors(): void {
  const latest = (records: { at: number }[]): number => Math.max(0, ...records.map(({ at }) => at));
  expect(service.cursors).toEqual({ events: latest(published().events), customers: latest(published().customers) });
}

async function load(more?: object): Promise<WorkflowHandle> {
  const run = await succeeded(await startLoad({}, more));
  expectPublishedCursors();
  expect((await progressOf(run)).warnings ?? []).toEqual([]);
  return run;
}

function notePublication(run: WorkflowHandle): void {
  publications.push({ run, records: structuredClone(service.records) });
}

async function compare(): Promise<void> {
  const { events, customers } = published();
  const tables = [...TABLES, 'crm._dlt_loads', 'crm._dlt_pipeline_state', 'crm._dlt_version'];
  expect(Object.keys(await kindsIn('crm', 'crm_staging')).sort()).toEqual(tables.sort());
  expect(await sql('select id::int, "at"::int, amount::int from crm.events order by id')).toEqual(
    events.map(({ id, at, amount }) => [id, at, amount]),
  );
  const hasTiers = customers.some(({ tier }) => tier !== undefined);
  expect((await sql('describe crm.customers')).some(([name]) => name === 'tier')).toBe(hasTiers);
  expect(await sql(`select id::int, name, ${hasTiers ? 'tier::int' : 'null'} from crm.customers order by id`)).toEqual(
    customers.map(({ id, name, tier = null }) => [id, name, tier]),
  );
  // The left join also finds the tags of a replaced row.
  const storedTags = await sql(
    `select id::int, value from crm.customers__tags t left join crm.customers c on c._dlt_id = t._dlt_parent_id order by id, _dlt_list_idx`,
  );
  expect(storedTags).toEqual(customers.flatMap(({ id, tags }) => tags.map((tag) => [id, tag])));
}

async function killAt(point: KillPoint): Promise<void> {
  service.killPoint = point;
  const run = await load();
  expect((await progressOf(run)).tasks.load!.failedAttempts).toBe(1);
  notePublication(run);
}

const plain = async (): Promise<void> => notePublication(await load());

const NIGHTS: Record<string, () => Promise<void>> = {
  ...Object.fromEntries(KILL_POINTS.map((point) => [`kill at ${point}`, () => killAt(point)])),

  async 'new field'() {
    service.hasTiers = true;
    service.change();
    await plain();
  },

  async 'failure of a later task'() {
    const report = query("select error('it has ' || count(*) || ' events') as n from crm.events", { needs: ['load'], result: true });
    const { message } = await failureOf(await startLoad({ report }));
    expect(message).toContain(`it has ${service.records.events.length} events`);
    expectPublishedCursors();
  },

  async 'trial that is not promoted'() {
    await load({ trial: true });
  },

  async 'promoted trial'() {
    const trial = await load({ trial: true });
    await compare();
    notePublication(await promote(trial));
  },

  async undo() {
    if (publications.length === 1) await plain();
    await undo(publications.pop()!.run);
  },

  async 'no change'() {
    await plain();
    const versions = await Promise.all(TABLES.map(versionOf));
    await plain();
    expect(await Promise.all(TABLES.map(versionOf))).toEqual(versions);
  },
};

describe.skipIf(lacks('python3'))('a dlt program', () => {
  beforeAll(async () => {
    await service.start();
    test = await openSmallCluster();
  });
  afterAll(() => Promise.all([test?.stop(), service.stop()]));

  it('loses and doubles no record in generated nights', { timeout: NIGHTS_TIMEOUT_MS }, async () => {
    // The last night shows what the one before it has left for the next run.
    const nights = ['plain', ...drawNights(random, Object.keys(NIGHTS)), 'plain'];
    for (const [i, night] of nights.entries()) {
      console.log(`night ${i + 1} of ${nights.length}: ${night}`);
      service.change();
      await (NIGHTS[night] ?? plain)();
      await compare();
    }
  });
});
