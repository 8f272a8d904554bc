/** Gives the documents of `job plan` and `job apply` the checks of a repository. */

import type { Job } from '../../../services/fuxi/core/document/job.ts';
import type { JsonObject } from '../../../services/fuxi/core/schedule/job-dates.ts';
import { commandPrincipal } from '../../connect/principal.ts';
import type { Temporal } from '../../connect/temporal.ts';
import type { ClusterInfo } from '../../directory/cluster-file.ts';
import { explainFailure } from '../../temporal/failure.ts';
import { say, UsageError } from '../../terminal/action.ts';
import { sanitizeText } from '../../terminal/sanitize.ts';
import type { LocalJob, LocatedPlan } from '../repository/requests.ts';
import { requestApplyPlan } from '../repository/requests.ts';
import { readJobDocument } from './job-document.ts';
import { withUser } from './job-values.ts';
import { sourceOfFile } from './send-job.ts';

/** These commands also work without a worker, or with an older one. */
const CHECK_MS_MAX = 60_000;

/** Errors: UsageError, with the problems of all files. */
export async function readJobFiles(
  files: readonly string[],
  cluster: ClusterInfo | undefined,
  transform: (document: JsonObject, file: string) => JsonObject,
): Promise<(LocalJob & { job: Job })[]> {
  const [jobs, problems]: [(LocalJob & { job: Job })[], string[]] = [[], []];
  const team = cluster && (await commandPrincipal(cluster))?.team;
  for (const file of files)
    try {
      const { job, ...programs } = await readJobDocument(file, cluster?.name ?? 'local', (document) => transform(document, file), team);
      const [{ name }, source, written] = [job, sourceOfFile(file), programs.document as JsonObject];
      if (jobs.some((other) => other.job.name === name)) throw new UsageError(`${file}: an earlier one has the name ${name} too`);
      jobs.push({
        document: { ...(cluster ? await withUser(written, cluster, false) : written), name },
        job,
        programs,
        source,
        file: source.file,
      });
    } catch (error) {
      if (!(error instanceof UsageError)) throw error;
      problems.push(files.length === 1 || error.message.includes(file) ? error.message : `${file}: ${error.message}`);
    }
  if (problems.length > 0) throw new UsageError([...problems, ...(files.length > 1 ? ['nothing is changed'] : [])].join('\n'));
  return jobs;
}

/** If the cluster can't check them, this says why and returns undefined. */
export async function checkJobs(temporal: Temporal, jobs: LocalJob[]): Promise<LocatedPlan | undefined> {
  try {
    return await requestApplyPlan(temporal, { jobs }, CHECK_MS_MAX);
  } catch (error) {
    say(`feitian: columns, tables and other jobs are not checked: ${sanitizeText(explainFailure(error).message)}`);
    return undefined;
  }
}
