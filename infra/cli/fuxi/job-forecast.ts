import { FORECAST_SIGNED_ID, FUXI_FORECAST, type JobForecast } from '../../../services/fuxi/forecast-contract.ts';
import { withPangu } from '../../connect/cluster.ts';
import { withTemporal } from '../../connect/temporal.ts';
import { explainFailure } from '../../temporal/failure.ts';
import { workflowSummary } from '../../temporal/workflow-summary.ts';
import { sanitizeText } from '../../terminal/sanitize.ts';
import { withWaitNotice } from '../../terminal/wait-notice.ts';
import { shortId, startWorkflow } from '../shared/start-workflow.ts';
import { signJob } from './job-document.ts';
import { type JsonObject, withUser } from './job-values.ts';
import { sendArchives } from './local-programs.ts';
import type { PackedPrograms } from './packing.ts';

/** Asks the cluster which tasks a run would skip. If it can't tell, for example because an input is missing, this says why and returns undefined. */
export async function askForecast({ document, archives, images, project }: PackedPrograms, dir: string): Promise<JobForecast | undefined> {
  try {
    return await withTemporal(dir, async (client, cluster) => {
      if (archives.length + images.length > 0 || project) await withPangu(dir, (pangu) => sendArchives(pangu, archives, images, project));
      const isSigned = Boolean(cluster.requireSubmitter);
      const owned = await withUser(document as JsonObject, cluster, isSigned);
      const sent = isSigned ? await signJob(owned, FORECAST_SIGNED_ID, cluster) : owned;
      const id = shortId('plan', owned.name as string);
      const handle = await startWorkflow(client, FUXI_FORECAST, id, sent, {
        workflowExecutionTimeout: '5 minutes',
        staticSummary: workflowSummary(FUXI_FORECAST, owned.name as string),
      });
      return withWaitNotice('for the cluster to compare the inputs', handle.result());
    });
  } catch (error) {
    process.stderr.write(`feitian: it is not known which tasks would be skipped: ${sanitizeText(explainFailure(error).message)}\n`);
    return undefined;
  }
}
