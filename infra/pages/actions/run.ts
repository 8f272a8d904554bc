import { isDeepStrictEqual } from 'node:util';
import { pageUrl } from '../../../services/base/page-links.ts';
import { isDated, type JsonObject, withDate } from '../../../services/fuxi/core/schedule/job-dates.ts';
import { requireJob, requireSchedule } from '../../operations/existing-job.ts';
import { forNewRun, rerunOf, submittedJob } from '../../operations/rerun-job.ts';
import { type JobMemo, submitJob } from '../../operations/submit-job.ts';
import type { Query } from '../contract.ts';
import { hiddenFields, hint, lines } from '../widgets.ts';
import { textField } from './button.ts';
import type { Action, Actor } from './contract.ts';
import { jobFacts } from './job-facts.ts';
import { assertIsShown } from './shown-run.ts';

/** `feitian job submit --date --set`, with the document of the schedule of `job`, or of the run `id`. */
export const run: Action = async (actor, fields) => {
  const { job, id, run: runId } = fields;
  const { document: stored, ...memo } = await findDocument(actor, fields);
  actor.assertMayControl(id ?? `the schedule of ${job}`, stored);
  const date = fields.date ?? (stored.date as string | undefined) ?? '';
  const parameters = Object.entries(stored.parameters ?? {}).map(([name, value]): [string, string] => [
    name,
    fields[`set.${name}`] ?? value,
  ]);
  // A date would turn the braces in an undated document into placeholders.
  const document = {
    ...stored,
    ...(isDated(stored) && { date: date.trim().replace(' ', 'T') || undefined }),
    ...(parameters.length > 0 && { parameters: Object.fromEntries(parameters) }),
    ...(actor.user && { user: actor.user }),
  };
  const dated = withDate(document, Date.now()) as JsonObject;
  const isSameWork = dated.date === stored.date && isDeepStrictEqual(dated.parameters, stored.parameters);
  return {
    title: `Run ${stored.name}`,
    inputs: isDated(stored) && [
      hiddenFields({ job, id, run: runId }),
      textField('Date', 'date', date, 'now'),
      parameters.map(([name, value]) => textField(name, `set.${name}`, value)),
    ],
    propose: async () => ({
      content: [
        lines([`A new job starts, with the document and the programs of ${id ?? 'the schedule'}. It skips the tasks that are unchanged.`]),
        await jobFacts(actor, dated),
        stored.schedule !== undefined && hint('It does not wait for other runs of the schedule, and reruns nothing that depends on it.'),
      ],
      confirmation: {
        label: 'Start the job',
        // "Now" may move on within the hour.
        basis: [document, `${dated.date}`.slice(0, 'yyyy-MM-ddTHH'.length)],
        async carryOut(requestId) {
          const started = await submitJob(
            actor,
            `${stored.name}-${requestId.slice(0, 8)}`,
            dated,
            isSameWork ? memo : { source: memo.source },
          );
          return pageUrl('job', { id: started.workflowId, run: started.firstExecutionRunId });
        },
      },
    }),
  };
};

async function findDocument({ client }: Actor, { job = '', id, run: runId }: Query): Promise<{ document: JsonObject } & JobMemo> {
  if (id === undefined) {
    const { document, described } = await requireSchedule(client, job);
    return { document, source: described.action.memo?.source };
  }
  const earlier = await requireJob(client, id);
  assertIsShown(earlier, runId);
  const document = forNewRun((await submittedJob(client, earlier)).document, earlier);
  return { document, source: earlier.memo?.source, rerunOf: rerunOf(document, earlier) };
}
