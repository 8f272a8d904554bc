import type { Command } from 'commander';
import { withNpxPrefix } from '../../terminal/action.ts';
import { sanitizeLine } from '../../terminal/sanitize.ts';
import { type VerbOptions, verb } from '../shared/verb.ts';
import { findProblems, type HealthProblem } from './health-checks.ts';

/** `feitian health`: runs all health checks, and prints the first problem with advice, or all of them. */
export function register(program: Command): void {
  verb(
    program,
    'health',
    'say in one line whether all is well, or what to do first; exit code 1 if not',
    'feitian health',
    'feitian health --all',
  )
    .option('--all', 'one line for each problem')
    .answer(
      async ({ dir }: VerbOptions & { all?: boolean }) => {
        const problems = await findProblems(dir);
        return { isWell: problems.length === 0, problems };
      },
      ({ problems }, { all }) => withNpxPrefix(verdict(problems, all)),
      ({ isWell }) => isWell,
    );
}

function verdict(problems: readonly HealthProblem[], all = false): string {
  const [first, ...others] = problems.map(({ problem, advice }) => sanitizeLine(`${problem}; ${advice}`.replaceAll(/\s+/g, ' ')));
  if (first === undefined) return 'all is well';
  return all || others.length === 0 ? [first, ...others].join('\n') : `${first} (and ${others.length} more: feitian health --all)`;
}
