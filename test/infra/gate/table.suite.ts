import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:http2';
import type { Client } from '@temporalio/client';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { METHODS } from '../../../infra/gate/protocol.ts';
import { DECLARATIONS } from '../../../workflows/rights/declarations.ts';
import { ADMINISTRATOR_RIGHTS, EXPECTED, rightsOf } from '../../workflows/rights/expected.ts';
import { type GateStage, verdictOf } from './stage.ts';

const words = (text: string) => text.trim().split(/\s+/);

/** What docs/security.md promises. All other methods are the administrator's. */
const FOR_EVERY_KEY = words(`Check GetSystemInfo GetClusterInfo GetSearchAttributes ListSearchAttributes DescribeNamespace ListNamespaces
  ListWorkflowExecutions CountWorkflowExecutions ListSchedules CountSchedules ListWorkers CountWorkers`);
const FOR_THE_TEAM = words(`StartWorkflowExecution SignalWithStartWorkflowExecution ExecuteMultiOperation DescribeWorkflowExecution
  GetWorkflowExecutionHistory GetWorkflowExecutionHistoryReverse QueryWorkflow SignalWorkflowExecution UpdateWorkflowExecution
  PollWorkflowExecutionUpdate RequestCancelWorkflowExecution TerminateWorkflowExecution ResetWorkflowExecution PauseWorkflowExecution
  UnpauseWorkflowExecution CreateSchedule DescribeSchedule UpdateSchedule PatchSchedule DeleteSchedule ListScheduleMatchingTimes
  DescribeTaskQueue DescribeWorkerDeployment DescribeWorkerDeploymentVersion SetWorkerDeploymentCurrentVersion PollWorkflowTaskQueue
  PollActivityTaskQueue RespondWorkflowTaskCompleted RespondWorkflowTaskFailed RespondQueryTaskCompleted RecordActivityTaskHeartbeat
  RespondActivityTaskCompleted RespondActivityTaskFailed RespondActivityTaskCanceled RecordActivityTaskHeartbeatById
  RespondActivityTaskCompletedById RespondActivityTaskFailedById RespondActivityTaskCanceledById ResetStickyTaskQueue ShutdownWorker`);

const namespace = 'default';

export const tableSuite = (stage: () => GateStage) =>
  describe('who may do what', () => {
    let callers: Record<string, Client>;

    beforeAll(async () => {
      const revoked = await stage().addKey('gone', rightsOf('sales'));
      revoked.revoke();
      const member = await stage().addKey('ann', rightsOf('sales'));
      callers = {
        nobody: await stage().connect(),
        guesser: await stage().connect(member.apiKey.replace('secret', 'secrat')),
        revoked,
        other: await stage().addKey('bob', rightsOf('ads')),
        member,
        administrator: await stage().addKey('admin', ADMINISTRATOR_RIGHTS),
      };
    });

    async function expectAllowed(what: string, allowed: string[], call: (client: Client) => Promise<unknown>) {
      for (const [who, client] of Object.entries(callers)) {
        const expected = ['nobody', 'guesser', 'revoked'].includes(who) ? 'unknown' : allowed.includes(who) ? 'passed' : 'refused';
        // A call that passes may wait for a worker.
        const verdict = await verdictOf(client.withDeadline(Date.now() + (expected === 'passed' ? 1_000 : 60_000), () => call(client)));
        expect.soft(verdict, `${who}: ${what}`).toBe(expected);
      }
    }

    it.each(Object.entries(DECLARATIONS))('the workflow type %s', async (type, { messages }) => {
      const { input, start, see, control } = EXPECTED.get(type)!;
      const options = { workflowId: `the-${type}`, taskQueue: 'feitian', args: [input] };
      await stage().direct.workflow.start(type, options);
      const handle = (client: Client) => client.workflow.getHandle(options.workflowId);
      await expectAllowed('start', start, (client) => client.workflow.start(type, { ...options, workflowId: randomUUID() }));
      await expectAllowed('describe', see, (client) => handle(client).describe());
      await expectAllowed('terminate', control, (client) => handle(client).terminate());
      for (const name of messages.query ?? []) await expectAllowed(name, see, (client) => handle(client).query(name));
      for (const name of messages.update ?? []) await expectAllowed(name, control, (client) => handle(client).executeUpdate(name));
      for (const name of messages.signal ?? []) await expectAllowed(name, [], (client) => handle(client).signal(name));
    });

    it('every method', async () => {
      const queue = 'sales/methods';
      const start = { workflowId: 'methods', workflowType: { name: 'own' }, taskQueue: { name: queue } };
      const execution = { workflowId: start.workflowId };
      const update = { workflowExecution: execution, request: { input: { name: 'u' } } };
      const schedule = { scheduleId: 'methods', schedule: { spec: {}, action: { startWorkflow: start } } };
      const { workflowService: own } = callers.member!;
      await own.startWorkflowExecution({ namespace, requestId: randomUUID(), ...start });
      await own.createSchedule({ namespace, requestId: randomUUID(), ...schedule });
      const { taskToken } = await own.pollWorkflowTaskQueue({ namespace, taskQueue: start.taskQueue });
      // Each method reads its own fields from this.
      const ofSales = {
        ...{
          namespace,
          ...start,
          ...update,
          ...schedule,
          execution,
          taskToken,
          signalName: 's',
          query: { queryType: 'q' },
          updateRef: update,
        },
        ...{
          operations: [{ startWorkflow: start }, { updateWorkflow: update }],
          deploymentName: queue,
          deploymentVersion: { deploymentName: queue },
        },
      };
      expect([...METHODS.keys()]).toEqual(expect.arrayContaining([...FOR_EVERY_KEY, ...FOR_THE_TEAM]));
      for (const { name, service, property } of METHODS.values()) {
        const isOfTeam = FOR_THE_TEAM.includes(name);
        const allowed = ['administrator', ...(FOR_EVERY_KEY.includes(name) ? ['member', 'other'] : isOfTeam ? ['member'] : [])];
        const request = !isOfTeam ? {} : name === 'ShutdownWorker' ? { namespace, taskQueue: queue } : ofSales;
        await expectAllowed(name, allowed, ({ connection }) =>
          (connection as never as Record<string, Record<string, (request: object) => Promise<unknown>>>)[service]![property]!(request),
        );
      }
    });

    it.each([
      ['a method that the gate does not know', '/temporal.server.api.adminservice.v1.AdminService/DescribeCluster', Buffer.alloc(5), '12'],
      ['a message that is cut off', METHODS.get('GetSystemInfo')!.path, Buffer.from([0, 0, 0, 0, 9, 1]), '3'],
      ['a message that is too large', METHODS.get('GetSystemInfo')!.path, Buffer.alloc(5 * 2 ** 20), '8'],
    ])('%s is refused, also to the administrator', async (_, path, body, status) => {
      const { apiKey } = await stage().addKey('admin', ADMINISTRATOR_RIGHTS);
      const session = connect(`https://${stage().address}`, { ca: readFileSync(stage().caFile) });
      onTestFinished(() => session.destroy());
      const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', authorization: `Bearer ${apiKey}` };
      expect(await once(session.request(headers).end(body).resume(), 'trailers')).toHaveProperty('0.grpc-status', status);
    });
  });
