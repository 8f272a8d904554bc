import type { Push } from '../../services/ace/contract.ts';
import { signedJob } from '../../services/fuxi/client.ts';
import type { AceServices } from './services.ts';

/** Signs a build or release job with the worker's identity, if the cluster requires signed jobs. The caller has verified who pushed the app. */
export const signedIfNeeded = ({ jobSigner }: AceServices, { cluster }: Push, workflowId: string, job: object): object =>
  jobSigner ? signedJob(jobSigner, job, { cluster, workflowId }) : job;
