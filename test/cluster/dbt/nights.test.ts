/**
 * Generated nights of a dbt project, against plain dbt on one lasting file. Every seed has each kind of night.
 * `FEITIAN_SEED` chooses the order and the rows, and `FEITIAN_TEST_NIGHTS` asks for more nights.
 */

import { execFile, execFileSync } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual, promisify } from 'node:util';
import type { WorkflowHandle } from '@temporalio/client';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { failureOf, progressOf, type TestCluster } from '../../helpers/cluster.ts';
import { lacks } from '../../helpers/requirements.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../helpers/seeds.ts';
import { dbtJobs, dbtPackages, openSmallCluster, succeeded } from './dbt-jobs.ts';
import { drawNights, NIGHTS_TIMEOUT_MS } from './draw-nights.ts';
import { type Contents, contentsOf, PlainDbt } from './plain-dbt.ts';
import { AUDIT_TABLES, SELECTIONS, SHOP_SCHEMAS, Shop } from './shop.ts';

let test: TestCluster;
let directory: string;
let packages: string;
let plain: PlainDbt;

const { start, sql, promote, undo, versionOf, kindsIn } = dbtJobs(() => test, 'shop');
const random = seededRandom(RUN_SEED);
const shop = new Shop(random);

/** The runs that are not undone, each with the lasting file as it was before. */
const publications: { run: WorkflowHandle; before: Buffer }[] = [];
/** The tables at the last comparison. */
const compared = new Map<string, { contents: Contents; version: number }>();
/** Whether all models were built after the last change. */
let isUpToDate = false;

interface Build {
  select?: string;
  isRebuilt?: boolean;
  isTrial?: boolean;
}

const holdFile = (): string => join(directory, 'hold');

async function changeSources(statements: readonly string[]): Promise<void> {
  for (const statement of statements) await sql(statement);
  await plain.changeSources(statements);
  isUpToDate = false;
}

function startBuild({ select, isRebuilt, isTrial }: Build = {}): Promise<WorkflowHandle> {
  const build = { run: { dbt: { project: '.', select } }, requirements: false, env: { PYTHONPATH: packages, HOLD: holdFile() } };
  return start({ build }, { files: shop.files, ...(isRebuilt && { rebuild: ['build'] }), ...(isTrial && { trial: true }) });
}

/** Starts a build, and waits until it is held in its last model. */
async function startHeldBuild(): Promise<{ run: WorkflowHandle; pid: number }> {
  execFileSync('mkfifo', [holdFile()]);
  const run = await startBuild();
  // Unlike a read in this process, a child can be stopped while it waits for the writer.
  const { stdout } = await promisify(execFile)('cat', [holdFile()], { timeout: 180_000 });
  await rm(holdFile());
  expect(stdout).toMatch(/^\d+$/);
  return { run, pid: Number(stdout) };
}

/** Does with plain dbt what a run does, and expects both to succeed with the same warnings. */
async function follow(run: WorkflowHandle, { select, isRebuilt, isTrial }: Build = {}): Promise<void> {
  const before = await plain.copy();
  const options = [...(select ? ['--select', select] : []), ...(isRebuilt ? ['--full-refresh'] : [])];
  const [{ failed, warned }] = await Promise.all([plain.build(shop.files, options), succeeded(run)]);
  expect(failed).toEqual([]);
  const { warnings = [] } = await progressOf(run);
  const ofTrial = isTrial ? ['are not computed again'] : [];
  expect(warnings).toEqual([...warned, ...ofTrial].map((text) => expect.stringContaining(text)));
  publications.push({ run: isTrial ? await promote(run) : run, before });
  isUpToDate = select === undefined;
}

const build = async (options?: Build): Promise<void> => follow(await startBuild(options), options);

/** Expects the relations of the lasting file, and a new version only of the tables that have changed there. Returns the names of those. */
async function compare(): Promise<string[]> {
  const expected = await plain.contents();
  expect(await contentsOf(sql, await kindsIn(...SHOP_SCHEMAS))).toEqual(expected);
  const changed: string[] = [];
  for (const [name, contents] of Object.entries(expected)) {
    const last = compared.get(name);
    compared.delete(name);
    if (contents.kind === 'view') continue;
    const version = await versionOf(name);
    if (isDeepStrictEqual(contents, last?.contents)) expect(version, `the version of ${name}`).toBe(last?.version);
    else changed.push(name);
    compared.set(name, { contents, version });
  }
  return changed;
}

const NIGHTS = {
  plain: () => build(),
  select: () => build({ select: SELECTIONS[random.int(SELECTIONS.length)]! }),
  fullRefresh: () => build({ isRebuilt: true }),

  async newColumn() {
    await changeSources(shop.addColumn());
    await build();
  },

  async otherMaterialization() {
    shop.switchMaterialization();
    await build();
  },

  async failedTest() {
    await changeSources(shop.addRefund());
    const before = await plain.copy();
    const [{ failed }, failure] = await Promise.all([plain.build(shop.files, []), startBuild().then(failureOf)]);
    expect(failed).toEqual(['no_refunds']);
    expect(failure).toMatchObject({ type: 'CheckFailed', message: expect.stringContaining('no_refunds') });
    await plain.restore(before);
    await changeSources(shop.removeRefunds());
  },

  async kill() {
    const { run, pid } = await startHeldBuild();
    process.kill(pid, 'SIGKILL');
    await follow(run);
    expect((await progressOf(run)).tasks.build!.failedAttempts).toBe(1);
  },

  async cancel() {
    const { run } = await startHeldBuild();
    await run.cancel();
    await expect(run.result()).rejects.toThrow();
    expect((await run.describe()).status.name).toBe('CANCELLED');
  },

  async trial() {
    const trial = await succeeded(await startBuild({ isTrial: true }));
    expect(await compare()).toEqual([]);
    await follow(trial, { isTrial: true });
  },

  async undo() {
    // The first run stays, because `select` needs the other models.
    if (publications.length === 1) await build().then(compare);
    const { run, before } = publications.pop()!;
    await undo(run);
    await plain.restore(before);
    isUpToDate = false;
  },

  async noChange() {
    if (!isUpToDate) await build().then(compare);
    await build();
    expect((await compare()).sort()).toEqual(AUDIT_TABLES);
  },
};
type Night = keyof typeof NIGHTS;

describe.skipIf(lacks('python3'))('a dbt project', () => {
  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'feitian-test-dbt-'));
    packages = await dbtPackages();
    plain = new PlainDbt(directory, packages);
    test = await openSmallCluster();
  }, 900_000);
  afterAll(async () => {
    await test?.stop();
    await rm(directory, { recursive: true, force: true });
  });

  it('has the tables and views of plain dbt after each generated night', { timeout: NIGHTS_TIMEOUT_MS }, async () => {
    const kinds = (Object.keys(NIGHTS) as Night[]).filter((kind) => kind !== 'plain');
    // The last night shows what the one before it has left for the next run.
    const nights: Night[] = ['plain', ...drawNights<Night>(random, [...kinds, 'otherMaterialization']), 'plain'];
    await changeSources(shop.create());
    for (const [i, night] of nights.entries()) {
      console.log(`night ${i + 1} of ${nights.length}: ${night}`);
      if (night !== 'noChange') await changeSources(shop.changeRows());
      await NIGHTS[night]();
      await compare();
    }
  });
});
