import { commandIdentity } from '../../connect/identity.ts';
import type { ClusterInfo } from '../../directory/cluster-file.ts';
import { withUser } from './job-values.ts';

/** Adds the user to the input of a workflow and, where the cluster requires it, a signature. */
export const signerFor =
  (cluster: ClusterInfo) =>
  async <Request extends object>(given: Request, workflowId: string): Promise<Request> => {
    const request = { ...given, user: (await withUser({}, cluster, Boolean(cluster.requireSubmitter))).user as string };
    const identity = cluster.requireSubmitter && (await commandIdentity(cluster));
    if (!identity) return request;
    const { signatureOf } = await import('../../../services/fuxi/sign-job.ts');
    return { ...request, submitter: signatureOf(identity, request, { cluster: cluster.name, workflowId }) };
  };
