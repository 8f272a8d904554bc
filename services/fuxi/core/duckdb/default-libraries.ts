/**
 * The libraries that a task with a private database gets unless it names other versions. Their names are part of a job's plan, which all releases
 * must sign and hash alike. So the node adapts them to its Python.
 */

import type { LibraryRequest } from '../../contract.ts';

/** The engine of the cluster's own SQL, which must open the file again. */
export const DUCKDB_REQUIREMENT = 'duckdb>=1.5,<1.6';
/** The Pythons for which that DuckDB has wheels. For others, an installer would compile it. */
const DUCKDB_PYTHONS = { range: '>=3.10,<3.15', source: 'for DuckDB 1.5' };

const DBT_CORE = 'dbt-core<1.12';
export const DBT_REQUIREMENTS = [DBT_CORE, 'dbt-duckdb', DUCKDB_REQUIREMENT];

/**
 * Python 3.14 can't import a dbt before 1.12. That version depends on a parser which downloads a binary while it is installed, and so fails behind a
 * package mirror. These are the last two releases that come as wheels and accept each other.
 */
const DBT_CORE_BY_PYTHON = [
  `${DBT_CORE}; python_version < "3.14"`,
  'dbt-core==1.12.0; python_version >= "3.14"',
  'dbt-core-experimental-parser==2.0.0a4; python_version >= "3.14"',
];

/** Returns what a node installs for the planned libraries of a task with a private database. */
export function librariesOnNode(planned: LibraryRequest): LibraryRequest {
  if (!planned.requirements) return planned;
  const requirements = planned.requirements.flatMap((requirement) => (requirement === DBT_CORE ? DBT_CORE_BY_PYTHON : requirement));
  if (!requirements.includes(DUCKDB_REQUIREMENT)) return { ...planned, requirements };
  return { ...planned, requirements, pythons: DUCKDB_PYTHONS };
}
