/** Public dbt projects at fixed commits. Their packages are fetched with Git too, because `dbt deps` would choose newer versions. */

import { existsSync } from 'node:fs';
import { cp, mkdir, rename, rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { PEERS_HOME } from '../peers/paths.ts';
import { execute, writeFiles } from './commands.ts';

/** A directory in it with a project's name is used as it is. */
const CHECKOUTS = process.env.PEERS_DBT_PROJECTS ?? join(PEERS_HOME, 'dbt-projects');

type Commit = [repository: string, hash: string];

export interface PublicProject {
  name: string;
  commit: Commit;
  /** The directory with the dbt_project.yml that is built. */
  directory: string;
  packages: Record<string, Commit>;
  /** The name under which the repository itself is a package of the project. */
  ownPackage?: string;
  /** What plain dbt needs too, to build it on DuckDB. */
  addedFiles?: Record<string, object>;
  vars?: Record<string, string | boolean>;
  /** Its sources are its seeds, so plain dbt must load these first. */
  hasSourceSeeds?: true;
}

export const PUBLIC_PROJECTS: PublicProject[] = [
  {
    name: 'jaffle_shop_duckdb',
    commit: ['dbt-labs/jaffle_shop_duckdb', '9b13827913b230a045b0a71736a00e2053fbcb16'],
    directory: '.',
    packages: {},
  },
  {
    name: 'simple_dbt_project',
    commit: ['josephmachado/simple_dbt_project', '8f081286c77edcd3b257811f78bd02b72d2fcc48'],
    directory: '.',
    packages: {
      dbt_utils: ['dbt-labs/dbt-utils', '74a661ca00452da7d2b2811ff1e5a37f152c3ee2'],
      dbt_expectations: ['metaplane/dbt-expectations', 'a41f5d5012140486173eb6efbf73b0bf1172e78a'],
      dbt_date: ['godatadriven/dbt-date', '5489168a17dcde671533b72f0f2f5a1796bd41a8'],
    },
  },
  {
    name: 'dbt_klaviyo',
    commit: ['fivetran/dbt_klaviyo', '6b46a8e378a70097ce7ccc82e57d2109a2c772e3'],
    directory: 'integration_tests',
    packages: {
      fivetran_utils: ['fivetran/dbt_fivetran_utils', 'ccf3d58a6919cfd234699ef1f1143b65e05ef9ad'],
      dbt_utils: ['dbt-labs/dbt-utils', '49b932cb1f6fd0f7dfbf9048512db6415f570b20'],
      spark_utils: ['dbt-labs/spark-utils', '34ac5cb23d77064c5194aab26dbdaba9bb26c113'],
    },
    ownPackage: 'klaviyo',
    // DuckDB can't read this column as the date that dbt infers. Later versions of the project declare the same type.
    addedFiles: {
      'integration_tests/seeds/_added_duckdb.yml': {
        seeds: [{ name: 'person', config: { column_types: { CUSTOM_FIRST_PURCHASE_DATE_: 'varchar' } } }],
      },
    },
    vars: { klaviyo_schema: 'dbt_klaviyo', using_native_attribution: false },
    hasSourceSeeds: true,
  },
  {
    name: 'dbt-synthea',
    commit: ['OHDSI/dbt-synthea', 'b9486865d6c2f95e6bda34187391244131243585'],
    directory: '.',
    packages: {
      dbt_utils: ['dbt-labs/dbt-utils', 'e164c645238ca98f21b2ecc558912b94b3d75a9f'],
      dbt_expectations: ['metaplane/dbt-expectations', '8d39e126b8d4888d931883007273ee36ecd1dc30'],
      dbt_date: ['godatadriven/dbt-date', '560a9ce97807c2027ae90d758af4847ded1d4900'],
    },
    hasSourceSeeds: true,
  },
];

/** Copies the project with its packages, as `dbt deps` leaves them. */
export async function copyProject(project: PublicProject, to: string): Promise<void> {
  const checkout = join(CHECKOUTS, project.name);
  if (!existsSync(checkout)) await fetchProject(project, checkout);
  await cp(checkout, to, { recursive: true, verbatimSymlinks: true });
  await writeFiles(to, project.addedFiles ?? {});
  if (!project.ownPackage) return;
  const link = join(to, project.directory, 'dbt_packages', project.ownPackage);
  await rm(link, { force: true });
  await symlink(to, link);
}

async function fetchProject({ commit, directory, packages }: PublicProject, checkout: string): Promise<void> {
  const partial = `${checkout}.partial`;
  await rm(partial, { recursive: true, force: true });
  await fetchCommit(commit, partial);
  for (const [name, each] of Object.entries(packages)) await fetchCommit(each, join(partial, directory, 'dbt_packages', name));
  await rename(partial, checkout);
}

async function fetchCommit([repository, hash]: Commit, directory: string): Promise<void> {
  await mkdir(directory, { recursive: true });
  await execute(directory, 'git', 'init');
  await execute(directory, 'git', 'fetch', '--depth', '1', `https://github.com/${repository}`, hash);
  await execute(directory, 'git', 'checkout', hash);
  await rm(join(directory, '.git'), { recursive: true });
}
