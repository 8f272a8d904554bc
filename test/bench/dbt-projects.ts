/** Builds public dbt projects with plain dbt and as jobs, and compares all their tables and views. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openCluster, type TestCluster } from '../helpers/cluster.ts';
import { shortJobs } from '../helpers/short-jobs.ts';
import { createPlainDbt, dbtProgramOf, submit, writeFiles } from './dbt/commands.ts';
import { compare, listRelations, type Sql, withFile } from './dbt/compare.ts';
import { copyProject, PUBLIC_PROJECTS, type PublicProject } from './dbt/public-projects.ts';
import type { BenchOptions, Row } from './main.ts';

/**
 * A job's DuckDB has one thread by default. With more, `row_number()` numbers tied rows in another order, so that plain dbt differs from itself
 * in dbt-synthea.
 */
const DUCKDB_OPTIONS = { threads: 1 };

/** `--only` takes names of projects. */
export async function run({ quick, only, peers, say }: BenchOptions): Promise<Row[]> {
  const dbtProgram = dbtProgramOf(peers);
  const known = PUBLIC_PROJECTS.map(({ name }) => name);
  const wanted = only?.split(',') ?? (quick ? known.slice(0, 1) : known);
  const unknown = wanted.find((name) => !known.includes(name));
  if (unknown !== undefined) throw new Error(`there is no project ${unknown}; choose from ${known.join(', ')}`);

  const test = await openCluster({ nodes: 1 });
  const directory = await mkdtemp(join(tmpdir(), 'feitian-bench-dbt-'));
  try {
    const rows: Row[] = [];
    for (const project of PUBLIC_PROJECTS.filter(({ name }) => wanted.includes(name)))
      rows.push(await checkProject(test, project, { dbtProgram, root: join(directory, project.name), say }));
    return rows;
  } finally {
    await test.stop();
    await rm(directory, { recursive: true });
  }
}

async function checkProject(
  test: TestCluster,
  project: PublicProject,
  { dbtProgram, root, say }: { dbtProgram: string; root: string; say: BenchOptions['say'] },
): Promise<Row> {
  const { name, vars = {} } = project;
  const cluster = shortJobs(() => test).sql;
  const schema = name.replaceAll('-', '_');
  const directory = join(root, project.directory);
  await copyProject(project, root);
  await writeFiles(root, { 'job.json': { name: schema, tasks: { build: { run: { dbt: { project: project.directory, vars } } } } } });

  say(`${name}: plain dbt …`);
  const dbt = await createPlainDbt(dbtProgram, `${root}-plain`, { schema, config_options: DUCKDB_OPTIONS });
  const steps = project.hasSourceSeeds ? [['seed'], ['build', '--exclude-resource-type', 'seed']] : [['build']];
  for (const step of steps) await dbt.run(directory, ...step, '--vars', JSON.stringify(vars));

  say(`${name}: the job …`);
  const otherNames = new Set((await listRelations(cluster)).keys());
  await submit(test, root);
  const { relations, storedViews, differences } = await withFile(dbt.file, directory, (file) => compare(file, cluster, otherNames));
  for (const difference of differences) say(`DIFFERS ${difference.name}: ${difference.problem}`);

  say(`${name}: the job again …`);
  const versions = await versionsOf(cluster, otherNames);
  await submit(test, root);
  const laterVersions = await versionsOf(cluster, otherNames);
  const changed = [...versions.keys()].filter((table) => laterVersions.get(table) !== versions.get(table));
  for (const table of changed) say(`the second run has changed ${table}`);
  const figures = {
    'tables and views of plain dbt': relations,
    differences: differences.length,
    'views published as tables': storedViews.length,
    'tables that kept their version in a second run': `${versions.size - changed.length} of ${versions.size}`,
  };
  return { what: name, figures };
}

/** The history of each table, as text. */
async function versionsOf(cluster: Sql, otherNames: ReadonlySet<string>): Promise<Map<string, string>> {
  const versions = new Map<string, string>();
  for (const [name, { sqlName, isView }] of await listRelations(cluster))
    if (!isView && !otherNames.has(name)) versions.set(name, JSON.stringify(await cluster(`show versions ${sqlName}`)));
  return versions;
}
