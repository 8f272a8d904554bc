import type { Job } from '../../../services/fuxi/core/document/job.ts';
import { briefly } from '../../../services/fuxi/core/job-master/warnings.ts';
import { copiesOfLastRun } from '../../../services/fuxi/core/plan/next-copies.ts';
import { presentTablesOf } from '../inputs/present-tables.ts';
import type { FuxiServices } from '../services.ts';

/**
 * Warns of the tasks that read a copy in which a value keeps a column of numbers as text. Skipped tasks count too.
 * @param job resolved, and admitted, because the warnings show values
 * @param isForecast in a run, the job's own mirror knows the present values, and warns by itself
 */
export async function numbersAsTextWarnings(
  { sqlTables }: Pick<FuxiServices, 'sqlTables'>,
  job: Job,
  { isForecast = false } = {},
): Promise<string[]> {
  const tasks = Object.values(job.tasks);
  const tables = [...new Set(tasks.flatMap(presentTablesOf))];
  if (tables.length === 0) return [];
  const mirrors = tasks.flatMap(({ program }) => (program.kind === 'mirror' ? program : []));
  const warnings: string[] = [];
  for (const state of await sqlTables.mirrors.readOddStates(tables)) {
    // A trial may have other columns than those that are published.
    const resolved = await sqlTables.resolve({ sql: '', tables: { copy: { sqlTable: state.name } }, withoutFiles: true });
    const present = [...(resolved.tables.copy?.rows?.columns ?? [])];
    const next = mirrors
      .flatMap((program) => copiesOfLastRun(program, [{ state, columns: present }]))
      .find(({ name }) => name === state.name);
    if (next && !isForecast) continue;
    const texts = new Set((next?.columns ?? present).filter(({ type }) => type === 'VARCHAR').map(({ name }) => name));
    const readers = briefly(tasks.filter((task) => presentTablesOf(task).includes(state.name)).map(({ name }) => name));
    for (const { name, type, sentence } of state.oddColumns ?? [])
      if (type === 'VARCHAR' && texts.has(name))
        warnings.push(`${readers}: its input has numbers as text, in which 9 is greater than 10. ${sentence}`);
  }
  return warnings;
}
