import type { Client } from '@temporalio/client';
import { type Command, Option } from 'commander';
import { withDate } from '../../../services/fuxi/core/schedule/job-dates.ts';
import { hasUnfilledDate } from '../../../services/fuxi/core/schedule/start-checks.ts';
import { withTemporal } from '../../connect/temporal.ts';
import type { ClusterInfo } from '../../directory/cluster-file.ts';
import { withNpxPrefix } from '../../terminal/action.ts';
import { type StartOptions, startAndFollow } from '../shared/start-workflow.ts';
import { type Verb, verb } from '../shared/verb.ts';
import { confirmReplacing } from './confirm-replacing.ts';
import { newJobId } from './job-document.ts';
import { type JsonObject, type ValueOptions, withParametersAndDate, withSetOption } from './job-values.ts';
import type { RerunOptions } from './retry-job.ts';
import { parseLimit } from './retry-limits.ts';
import { type PreparedJob, prepareJob } from './send-job.ts';
import { startJob } from './start-job.ts';

interface SubmitOptions extends StartOptions {
  sign?: boolean;
  fresh?: boolean;
  trial?: boolean;
  select?: string[];
  rebuild?: string[];
  acceptRows?: string[];
}

const FRESH_HELP = 'run all tasks from their start, also those that are unchanged or have saved work';

const addTasks = (text: string, before: string[] = []): string[] => [...before, ...text.trim().split(/\s+/)];

const withWaitOptions = (command: Verb): Verb =>
  command
    .option('--wait', 'until it has ended; exit code 1 if it failed')
    .option('--watch', 'the same, and show how it goes and what it prints');

/** Adds the options shared by `retry` and `run-again`. `defaultText` is the help text for the default of `--program`. */
function withRerunOptions(command: Verb, defaultText: string): Verb {
  const about = `the programs that are beside the document now, or those that were sent (default: ${defaultText})`;
  return withWaitOptions(
    command.addOption(new Option('--program <which>', about).choices(['new', 'old'])).option('--sign', 'as with submit'),
  );
}

export const jobCommand = (program: Command): Command => program.command('job').description('jobs: documents that run over files in Pangu');

/** Registers `feitian job` with only the commands of this file, which load much less than all of them. */
export const register = (program: Command): void => registerSubmit(jobCommand(program));

/** `feitian job submit`, `retry` and `run-again`: the commands that start a job. */
export function registerSubmit(job: Command): void {
  const submitVerb = verb(
    job,
    'submit <file>',
    'start a job from a document, in JSON or YAML, with the programs beside it; - is standard input',
    'feitian job submit infra/examples/wordcount.json --watch',
    'feitian job submit report.yaml --date 2026-01-31 --set region=eu',
  )
    .option('--id <id>', 'workflow id (default: the name of the job and a short random id)')
    .option('--date <date>', 'for {date} and {hour}, such as 2026-01-31 or 2026-01-31T02:15 (default: now)')
    .option('--trial', 'read production, but publish nothing until "job promote"')
    .option(
      '--select <task>',
      'run only this task, with those after it (orders+) or before it (+orders), and read the others as published; can be repeated',
      addTasks,
    )
    .option('--fresh', FRESH_HELP)
    .option('--rebuild <task>', 'replace the table that this task merges into, with the rows of this run; can be repeated', addTasks)
    .option('--accept-rows <task>', "keep the rows from before the change of this task's program in its table; can be repeated", addTasks)
    .option(
      '--sign',
      'say who submits it, for a cluster that asks: FEITIAN_IDENTITY, or else the administrator (default: where cluster.json says so)',
    );
  withWaitOptions(withSetOption(submitVerb)).answer(async (file: string, options: SubmitOptions & ValueOptions) => {
    // Fill in the date here, because the signature must cover it.
    const sent = await prepareJob(
      file,
      options.dir,
      (document) =>
        withDate({ ...withParametersAndDate(document, options), ...(options.trial && { trial: true }) }, Date.now()) as JsonObject,
      options.select,
    );
    if (hasUnfilledDate(sent.document))
      process.stderr.write(
        'warning: {date} and {hour} stay plain text here; to fill them in, add --date, or a "timezone" to the document\n',
      );
    if (sent.document.schedule && !options.date && !options.trial && !options.select)
      process.stderr.write(withNpxPrefix('feitian: this runs it once; to run it by its schedule: feitian job apply FILE\n'));
    await submit(sent, options);
  });

  const retryVerb = verb(
    job,
    'retry <id>',
    'run a failed job again from the tasks that had not finished; possible for 24 hours',
    'feitian job retry wordcount-1a2b3c --watch',
    'feitian job retry sales-1a2b3c --from totals',
    'feitian job retry model-1a2b3c --with train.timeout=6h --with train.resources.memoryMiB=8192',
  );
  withRerunOptions(retryVerb, 'ask if they differ')
    .option('--from <task>', 'also run this task and those after it again, even if the job has succeeded')
    .option(
      '--with <task.field=value>',
      'other resources, retries or time limits, which keep the finished work; can be repeated',
      parseLimit,
    )
    .answer(async (id: string, options: SubmitOptions & RerunOptions) => {
      const { prepareRetry } = await import('./retry-job.ts');
      await submit(await withTemporal(options.dir, (client, cluster) => prepareRetry({ client, cluster }, id, options)), {
        ...options,
        id,
      });
    });

  const runAgainVerb = verb(
    job,
    'run-again <id>',
    'start a new job with the document and the date of one that has ended',
    'feitian job run-again wordcount-1a2b3c --watch',
  );
  withRerunOptions(runAgainVerb, 'new')
    .option('--fresh', FRESH_HELP)
    .answer(async (id: string, options: SubmitOptions & RerunOptions) => {
      const { prepareRunAgain } = await import('./retry-job.ts');
      await submit(await withTemporal(options.dir, (client, cluster) => prepareRunAgain({ client, cluster }, id, options)), options);
    });
}

async function submit({ document: given, ...memo }: PreparedJob, options: SubmitOptions): Promise<void> {
  const { fresh, rebuild, acceptRows } = options;
  const document: JsonObject = { ...given, ...(fresh && { fresh }), ...(rebuild && { rebuild }), ...(acceptRows && { acceptRows }) };
  const id = options.id ?? newJobId(document);
  const start = async (client: Client, cluster: ClusterInfo) => {
    await confirmReplacing({ client, cluster }, options.dir, document);
    return startJob({ client, cluster }, { document, ...memo }, { id, sign: options.sign });
  };
  await startAndFollow(options, start, async () => (await import('./wait-for-submitted.ts')).waitStrategyOf(document));
}
