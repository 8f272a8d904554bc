/** `feitian write-request`: loads local files into a table for the Python package (infra/python), as a job. The request comes as JSON on standard input. */
import { Command } from 'commander';
import { z } from 'zod';
import { describeProblem } from '../../../services/base/problems.ts';
import { parseJob } from '../../../services/fuxi/core/document/document.ts';
import { uploadedFileName } from '../../../services/fuxi/core/document/uploaded-table.ts';
import { ODPS_SERVICE, odpsService } from '../../../services/odps/contract.ts';
import { withClusterConnection } from '../../connect/cluster.ts';
import { type Temporal, withTemporal } from '../../connect/temporal.ts';
import { say, UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import { readTextInput } from '../../terminal/read-input.ts';
import { lend } from '../odps/lend.ts';
import { verb } from '../shared/verb.ts';
import { jobStatus, printStatusAsJson } from './follow-job.ts';
import { newJobId } from './job-document.ts';
import type { JsonObject } from './job-values.ts';
import { startJob } from './start-job.ts';
import { QUIET_WAIT, watchJob } from './watch-job.ts';
import { writeDocument } from './write-document.ts';

const requestSchema = z.object({
  table: z.string(),
  append: z.boolean(),
  key: z.array(z.string()).nullable(),
  partition: z.record(z.string(), z.string()),
  /** The local paths of the segments, in the order of their rows. */
  files: z.array(z.string()),
});

export function register(program: Command): void {
  const command = verb(new Command().copyInheritedSettings(program), 'write-request', 'load a table for the Python package');
  command.answer(async ({ dir }: VerbOptions) => {
    const { files, ...target } = requestSchema.parse(JSON.parse(await readTextInput('-')));
    assertValid(writeDocument(target, '/upload'));
    await withUpload(dir, files, (upload) =>
      withTemporal(dir, (client, cluster) => runJob({ client, cluster }, dir, writeDocument(target, upload))),
    );
  });
  program.addCommand(command, { hidden: true });
}

/** Fails before a long upload. */
function assertValid(document: JsonObject): void {
  const parsed = parseJob(document);
  if (parsed.ok) return;
  const problems = parsed.problems.map((problem) => describeProblem(problem).replace('tasks.rows.output.', ''));
  throw new UsageError(problems.join('; '));
}

/** The cluster removes the files when `use` has ended, or this process. */
function withUpload(dir: string, paths: readonly string[], use: (directory: string) => Promise<void>): Promise<void> {
  return withClusterConnection(dir, async ({ kuafu, cluster }) => {
    const odps = kuafu.service(odpsService, `nuwa://${cluster.name}/${ODPS_SERVICE}/`);
    const files = paths.map((path, i) => ({ path, name: uploadedFileName(i) }));
    const loan = await lend(odps, files, { isTable: true });
    await use(loan.directory).finally(loan.end);
  });
}

/** Prints the job's status when it has ended. An interrupt cancels it, since its input ends with this process. */
async function runJob(temporal: Temporal, dir: string, document: JsonObject): Promise<void> {
  const id = newJobId(document);
  await untilInterrupted(async (signal) => {
    const handle = await startJob(temporal, { document }, { id });
    if (!signal.aborted) await watchJob(handle, { signal, ...QUIET_WAIT });
    if (!signal.aborted) return printStatusAsJson(await jobStatus(temporal.client, temporal.cluster, id, dir));
    await handle.cancel();
    say(`feitian: ${id} is cancelled, unless it has published already`);
  });
}
