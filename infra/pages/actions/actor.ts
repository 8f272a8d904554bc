import type { Client } from '@temporalio/client';
import { userOfIdentity } from '../../../services/fuxi/core/document/job-user.ts';
import type { Principal } from '../../../workflows/rights/needs.ts';
import { RunFinder } from '../../temporal/find-runs.ts';
import { guardClient } from '../../temporal/guard-client.ts';
import { interceptCalls } from '../../temporal/intercept-calls.ts';
import { JOB_WORKFLOW_TYPE } from '../../temporal/job-schedules.ts';
import { CONTROL, type Report, WorkflowAccess } from '../../temporal/workflow-access.ts';
import type { Viewer } from '../contract.ts';
import type { PagesHost, Person } from '../viewer.ts';
import type { Actor } from './contract.ts';

/** `client` calls Temporal through the gate. */
export type LoggedIn = Person & { client: Client };

interface Requester {
  client: Client;
  author: Principal;
  report: Report;
}

export function actorOf(
  host: PagesHost,
  viewer: Viewer,
  loggedIn: LoggedIn | undefined,
  address: string,
  requestId: string | undefined,
): Actor {
  if (viewer.cluster.requireSubmitter)
    throw new Error('this cluster requires signed jobs, and the pages have no key of yours; use: feitian job');
  const { client, author, report } = loggedIn ?? anonymous(host, address);
  const access = new WorkflowAccess(new RunFinder(host.client), author, report);
  return {
    ...viewer,
    user: loggedIn && userOfIdentity(author.name),
    client: requestId === undefined ? client : withRequestId(client, requestId),
    assertMayControl(what, document) {
      const workflow = { type: JOB_WORKFLOW_TYPE, taskQueue: '', args: [document] };
      // A preview changes nothing, so only its refusal is recorded.
      if (!access.allows(CONTROL, workflow)) access.assertOn(`control ${what}`, CONTROL, workflow);
    },
  };
}

/** Without a login, a browser may do what anybody on this host can ask of Temporal without a key. */
function anonymous({ config, client }: PagesHost, address: string): Requester {
  const { apiKey, tls } = config.temporal!;
  if (apiKey !== undefined || (typeof tls === 'object' && tls.keyFile))
    throw new Error('Temporal needs a key here, and pages without a login do not act with that of the server; use: feitian job');
  const author = { name: 'pages', cluster: config.cluster, may: () => true, areJobsChecked: false };
  const report: Report = ({ action, resources: [resource], refusal }) =>
    config.audit?.record('pages', { address }, { action, resource, refusal });
  return { client: guardClient(client, author, report), author, report };
}

/** Temporal answers a repeated start with the first one's run, even if that has ended. */
const withRequestId = (client: Client, requestId: string): Client =>
  interceptCalls(client, (name, request, send) => {
    if (name === 'startWorkflowExecution') Object.assign(request, { requestId });
    return send();
  });
