import type { JsonObject } from '../../../services/fuxi/core/schedule/job-dates.ts';
import type { RerunRequest } from '../../../services/fuxi/request-contract.ts';

export interface RerunServices {
  /** The document of a retry, a promotion or another run, and the values for its memo. Failures: InvalidJob, PermissionDenied. */
  prepareRerun(request: RerunRequest): Promise<{ document: JsonObject; source?: unknown; rerunOf?: string | undefined }>;
}
