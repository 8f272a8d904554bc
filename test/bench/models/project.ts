/** One set of small SQL models with two checks each, as a Feitian job and as a dbt project. */

import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { stringify } from 'yaml';

const ROWS = 500;
/** These read the input. Each other model reads one or two earlier ones. */
const STAGING_MODELS = 3;

function queryOf(model: number, source: string, ref: (model: number) => string): string {
  if (model < STAGING_MODELS) return `select id, trim(city) as city, day, amount + ${model} as amount from ${source}`;
  const [left, right] = [ref(Math.floor(model / 2)), ref(Math.floor(model / 3))];
  return [
    `select id, a.city, a.day, a.amount + b.amount as amount from ${left} a join ${right} b using (id)`,
    `select id, upper(city) as city, day, amount + ${model} as amount from ${left} where id > 0`,
    `select id, city, day, amount + rank() over (partition by city order by id) as amount from ${left}`,
  ][model % 3]!;
}

export const modelName = (models: number, model: number): string => `m${models}_${model}`;

/** Each version changes every row. */
export const ordersCsv = (version: number): string =>
  `id,city,day,amount\r\n${Array.from({ length: ROWS }, (_, i) => `${i + 1},${['Köln ', '"Paris, 5e"', '北京', ''][i % 4]},2026-03-${10 + (i % 20)},${i * 7 + version}\r\n`).join('')}`;

export function modelsJob(models: number, input: string) {
  const name = (model: number) => modelName(models, model);
  const tasks = Array.from({ length: models }, (_, i) => [
    name(i),
    {
      ...(i < STAGING_MODELS && { input }),
      run: { sql: queryOf(i, 'input', name) },
      checks: { unique: ['id'], notNull: ['id'] },
      output: { table: name(i) },
    },
  ]);
  return { name: `models-${models}`, tasks: Object.fromEntries(tasks) };
}

/** The same models as the files of a repository, with ten in each job. */
export function repositoryFiles(models: number, input: string, schedule: object) {
  const name = (model: number) => modelName(models, model);
  const files: Record<string, string | object> = {};
  for (let job = 0; job < models / 10; job++) {
    const own = Array.from({ length: 10 }, (_, i) => job * 10 + i);
    const tasks = Object.fromEntries(own.map((i) => [name(i), { checks: { unique: ['id'], notNull: ['id'] } }]));
    files[`jobs/j${job}.yaml`] = stringify({ name: `j${job}`, project: '..', schedule, models: `sql/j${job}`, tasks });
    for (const i of own) files[`sql/j${job}/${name(i)}.sql`] = queryOf(i, `'${input}'`, name);
  }
  return files;
}

/** It reads `orders.csv` in its directory, and writes `models.duckdb`. */
export async function writeDbtProject(directory: string, models: number, threads: number): Promise<void> {
  const names = Array.from({ length: models }, (_, i) => modelName(models, i));
  const write = (path: string, value: object) => writeFile(join(directory, path), JSON.stringify(value));
  await mkdir(join(directory, 'models'));
  await write('dbt_project.yml', { name: 'bench', profile: 'bench', models: { '+materialized': 'table' } });
  await write('profiles.yml', { bench: { target: 'dev', outputs: { dev: { type: 'duckdb', path: 'models.duckdb', threads } } } });
  await write('models/schema.yml', {
    models: names.map((name) => ({ name, columns: [{ name: 'id', data_tests: ['unique', 'not_null'] }] })),
  });
  for (const [i, name] of names.entries())
    await writeFile(
      join(directory, `models/${name}.sql`),
      queryOf(i, "'orders.csv'", (model) => `{{ ref('${names[model]}') }}`),
    );
}
