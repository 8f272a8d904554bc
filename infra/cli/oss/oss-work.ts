import { OSS_WORKFLOWS, type OssWorkDocument, type OssWorkKind, type OssWorkProgress } from '../../../services/oss/work-contract.ts';
import { withTemporal } from '../../connect/temporal.ts';
import { describeFailure, explainFailure } from '../../temporal/failure.ts';
import { showProgress } from '../../temporal/follow-workflow.ts';
import { workflowSummary } from '../../temporal/workflow-summary.ts';
import { printJson } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { LineDisplay } from '../../terminal/progress-display.ts';
import { printStarted, shortId, startedWorkflowOf, startWorkflow } from '../shared/start-workflow.ts';
import { ossWorkLine } from './oss-work-view.ts';

/** Starts a workflow that imports or empties a bucket. With `wait`, shows its progress until it has ended; Ctrl-C then leaves it running. */
export async function runOssWork(
  kind: OssWorkKind,
  document: OssWorkDocument & { bucket: string },
  options: VerbOptions & { wait: boolean },
): Promise<void> {
  await withTemporal(options.dir, async (client, cluster) => {
    const handle = await startWorkflow(client, OSS_WORKFLOWS[kind], shortId('oss', kind, document.bucket), document, {
      staticSummary: workflowSummary(OSS_WORKFLOWS[kind], document.bucket),
    });
    if (!options.wait) return printStarted(startedWorkflowOf(cluster, handle), options);
    await showProgress(handle, new LineDisplay<OssWorkProgress>(process.stderr, ossWorkLine));
    const progress: OssWorkProgress = await handle.result().catch((error) => {
      throw new Error(describeFailure(explainFailure(error)));
    });
    if (options.json) printJson({ id: handle.workflowId, ...progress });
  });
}
