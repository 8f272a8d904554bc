/**
 * Parses and checks tasks with the operator `query`, which runs one stage of a distributed SQL query. Only services create them. The query plan says
 * which files and rows a stage reads, so its pipes only define the order of the tasks and the destination of the result.
 */
import { z } from 'zod';
import { issueProblems, type ReportProblem } from '../../../base/problems.ts';
import { outputsOf, type QueryProgram } from '../../contract.ts';
import { QUERIES_DIRECTORY } from '../../query-contract.ts';
import { shuffleSourcesOf } from './inputs.ts';
import type { OneDestination, Task } from './job.ts';

/** Plans must be in the directory that only services can write. A user-supplied plan could name any files, and read them. */
const PLAN_PATH = new RegExp(`^pangu://[^/]+${QUERIES_DIRECTORY}(/[A-Za-z0-9_-][A-Za-z0-9_.-]*)+$`);
const optionsSchema = z.strictObject({
  plan: z.string().regex(PLAN_PATH, `must be a file below ${QUERIES_DIRECTORY}`),
  stage: z.string().min(1),
});

export function parseStage(options: object | undefined, at: string, refuse: ReportProblem): QueryProgram {
  const parsed = optionsSchema.safeParse(options ?? {});
  for (const { path, message } of parsed.success ? [] : parsed.error.issues.flatMap(issueProblems)) refuse(`${at}.${path}`, message);
  return { kind: 'query', plan: '', stage: '', ...parsed.data };
}

/** Validates a stage task once its pipes are connected. `tasks`: all tasks of the document. */
export function checkStage(
  { name, instances, inputs, output }: Task,
  tasks: Readonly<Record<string, { run?: { operator?: string | undefined } | undefined }>>,
  refuse: ReportProblem,
): void {
  const at = `tasks.${name}.run.operator`;
  if (instances === 'auto') refuse(`tasks.${name}.instances`, 'must be a number for the operator "query": that in its plan');
  if (inputs.input?.kind === 'files') refuse(at, '"query" reads the files that its plan names; remove the pipe from files');
  const outputs = outputsOf<OneDestination>(output);
  const shuffles = outputs.filter((one) => one.kind === 'shuffle');
  const published = outputs.find((one) => one.kind === 'files');
  const peers = [...shuffleSourcesOf({ inputs }), ...shuffles.map(({ to }) => to)];
  const nonQueryPeer = peers.find((each) => tasks[each]?.run?.operator !== 'query');
  if (nonQueryPeer !== undefined)
    refuse(at, `"query" can exchange rows only with other tasks that run "query", and not with ${nonQueryPeer}`);
  if (shuffles.some(({ by = 'hash' }) => by !== 'hash' && by !== 'broadcast'))
    refuse(at, '"query" sends its rows by "hash" or "broadcast"');
  if (published ? shuffles.length > 0 : shuffles.length === 0)
    refuse(at, '"query" gives its rows either to other tasks or to one directory');
  if (published && !published.format) refuse(at, '"query" writes tables; add a "format" beside the "filePattern" of its destination');
}
