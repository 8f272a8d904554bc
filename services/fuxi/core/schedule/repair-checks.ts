import type { Problem } from '../../../base/problems.ts';
import { formatCount } from '../../../base/units.ts';
import { BACKFILL_DATES_MAX, type Backfill, type Repair } from '../../backfill-contract.ts';

/** Temporal allows 2 MiB for the input, and 50 MB for the history, which has a document for each run. */
const INPUT_BYTES_MAX = 1_900_000;
const HISTORY_BYTES_MAX = 30_000_000;

const bytesOf = (value: object): number => new TextEncoder().encode(JSON.stringify(value)).length;

/** Checks the size and the references of a repair. Each job checks its own document. */
export function repairProblems(repair: Repair): Problem[] {
  const { jobs, runs } = repair;
  const tooMany = (why: string): Problem[] => [
    { path: 'runs', message: `has ${formatCount(runs.length)} jobs, ${why}; choose fewer days` },
  ];
  if (runs.length > BACKFILL_DATES_MAX) return tooMany(`but at most ${formatCount(BACKFILL_DATES_MAX)} are allowed`);
  const sizes = new Map(jobs.map((job) => [job.document.name, bytesOf(job)]));
  const historyBytes = runs.reduce((sum, { job }) => sum + (sizes.get(job) ?? 0), 0);
  if (historyBytes > HISTORY_BYTES_MAX || bytesOf(repair) > INPUT_BYTES_MAX) return tooMany('which are too large for one workflow');
  if (sizes.size < jobs.length) return [{ path: 'jobs', message: 'has two documents of the same name' }];
  const positions = new Map(runs.map(({ job, date }, i) => [`${job} ${date}`, i]));
  return runs.flatMap(({ job, date, after, behind = [] }, i) => [
    ...(sizes.has(job) ? [] : [{ path: `runs[${i}].job`, message: 'is not among "jobs"' }]),
    ...(positions.get(`${job} ${date}`) === i ? [] : [{ path: `runs[${i}]`, message: 'is in the list twice' }]),
    ...Object.entries({ after, behind }).flatMap(([field, earlier]) =>
      earlier.every((position) => position < i) ? [] : { path: `runs[${i}].${field}`, message: 'must name earlier runs' },
    ),
  ]);
}

/** Checks that a backfill chooses its dates in one way. */
export function choiceProblems({ dates, only, downstream, from, to }: Backfill): Problem[] {
  if (dates)
    return only || downstream || from || to
      ? [{ path: 'dates', message: `can't be combined with "only", "downstream", "from" or "to"` }]
      : [];
  return only || (downstream && from && to)
    ? []
    : [{ path: 'dates', message: 'is missing; or give "only", or "downstream" with "from" and "to"' }];
}
