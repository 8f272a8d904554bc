/** A worker acts through the commands of its workflows: they start children, schedule activities and signal others. Each is checked like a call. */
import { randomUUID } from 'node:crypto';
import proto, { type temporal } from '@temporalio/proto';
import { hasCode } from '../../services/base/errors.ts';
import { STEPS_SIGNAL } from '../../services/fuxi/core/job-master/pipelines.ts';
import { type Action, isClusterSignal, isDeclared } from '../../workflows/rights/decide.ts';
import { isPipelineQueue } from '../../workflows/rights/task-queues.ts';
import { type Execution, type Run, workflowOf } from '../temporal/find-runs.ts';
import type { Author } from '../temporal/gate-contract.ts';
import { JOB_WORKFLOW_TYPE } from '../temporal/job-schedules.ts';
import { CONTROL, ignoreNotFound, SERVE, START } from '../temporal/workflow-access.ts';
import { findAuthor, revokedKeyOf } from './authors.ts';
import type { GateCall } from './call.ts';
import { isReservedAttribute } from './stamp-start.ts';
import { refuseReservedId, stampOrRefuse } from './starts.ts';
import type { Task } from './tokens.ts';

type Command = temporal.api.command.v1.ICommand;
type Completion = temporal.api.workflowservice.v1.IRespondWorkflowTaskCompletedRequest;

const { CommandType } = proto.temporal.api.enums.v1;

/** These affect only the workflow itself. */
const HARMLESS = [
  CommandType.COMMAND_TYPE_START_TIMER,
  CommandType.COMMAND_TYPE_CANCEL_TIMER,
  CommandType.COMMAND_TYPE_REQUEST_CANCEL_ACTIVITY_TASK,
  CommandType.COMMAND_TYPE_COMPLETE_WORKFLOW_EXECUTION,
  CommandType.COMMAND_TYPE_FAIL_WORKFLOW_EXECUTION,
  CommandType.COMMAND_TYPE_CANCEL_WORKFLOW_EXECUTION,
  CommandType.COMMAND_TYPE_RECORD_MARKER,
  CommandType.COMMAND_TYPE_PROTOCOL_MESSAGE,
  CommandType.COMMAND_TYPE_MODIFY_WORKFLOW_PROPERTIES,
];

/** A refused command fails its workflow. If the call were refused instead, Temporal would retry the task forever, and show no reason. */
export async function admitCommands(call: GateCall, task: Task, completion: Completion): Promise<void> {
  const commands = (completion.commands ?? []).filter(({ commandType }) => !HARMLESS.includes(commandType!));
  if (commands.length === 0) return;
  try {
    const run = await call.runs.find(task);
    const author = await authorOfCommands(call, run);
    for (const command of commands) await admitCommand(call, author, run, command);
  } catch (error) {
    if (!hasCode(error, 'PermissionDenied')) throw error;
    const failure = { message: error.reason, applicationFailureInfo: { type: 'PermissionDenied', nonRetryable: true } };
    const fail = { commandType: CommandType.COMMAND_TYPE_FAIL_WORKFLOW_EXECUTION, failWorkflowExecutionCommandAttributes: { failure } };
    Object.assign(completion, { commands: [fail], messages: [], forceCreateNewWorkflowTask: false });
  }
}

/** A worker acts with its own key. The host of a deployed pipeline has no rights on data, and acts for whoever started the run. */
async function authorOfCommands({ caller, access, keys }: GateCall, run: Run): Promise<Author> {
  if (!isPipelineQueue(run.taskQueue) || access.allows(CONTROL, { ...run, type: '' })) return caller;
  const { stamp } = run;
  if (!stamp) return access.refuse('run this pipeline', 'it was not started through the gate; deploy it again');
  // The team's code must not get the rights of an outsider who starts it, such as the administrator.
  const [starter, owner] = [await findAuthor(keys, stamp), keys.owners?.teamOf(run.taskQueue)];
  const author = owner && starter?.team !== owner ? await findAuthor(keys, { ...stamp, withinTeam: owner }) : starter;
  return author ?? access.refuse('run this pipeline', revokedKeyOf(stamp));
}

async function admitCommand(call: GateCall, author: Author, run: Run, command: Command): Promise<void> {
  const access = call.accessOf(author);
  const queueOf = (attributes: { taskQueue?: { name?: string | null } | null }) => ({ name: attributes.taskQueue?.name || run.taskQueue });

  function inOwnNamespace<Attributes extends { namespace?: string | null }>(attributes: Attributes): Attributes {
    if (attributes.namespace && attributes.namespace !== call.namespace)
      access.assertAdministrator(`use the namespace ${attributes.namespace}`);
    return attributes;
  }

  /** @returns the run id to use. A workflow that does not exist gets one that never will, since it could start before the command takes effect. */
  async function admitTarget(verb: string, action: Action, execution: Execution, mustPin: boolean): Promise<string> {
    const admit = async (): Promise<string> => {
      const target = mustPin ? await call.runs.pin(execution) : execution;
      await access.assertOnRun(verb, action, target);
      return target?.runId ?? '';
    };
    return (await admit().catch(ignoreNotFound)) ?? randomUUID();
  }

  switch (command.commandType) {
    case CommandType.COMMAND_TYPE_SCHEDULE_ACTIVITY_TASK: {
      const activity = command.scheduleActivityTaskCommandAttributes!;
      activity.taskQueue = queueOf(activity);
      return await access.assertOnQueue('schedule an activity on', SERVE, activity.taskQueue.name!);
    }
    case CommandType.COMMAND_TYPE_START_CHILD_WORKFLOW_EXECUTION: {
      const child = inOwnNamespace(command.startChildWorkflowExecutionCommandAttributes!);
      child.taskQueue = queueOf(child);
      stampOrRefuse(call, author, child, { takesOver: true });
      refuseReservedId(call, author, child);
      await access.assertMayUseId(child);
      // The worker checks the data of a job. The job then fails, which its parent can handle.
      if (child.workflowType?.name === JOB_WORKFLOW_TYPE)
        return access.assertOn(`start ${JOB_WORKFLOW_TYPE} ${child.workflowId}`, START, workflowOf(child));
      return await access.assertMayStart('start', child.workflowId!, child);
    }
    case CommandType.COMMAND_TYPE_CONTINUE_AS_NEW_WORKFLOW_EXECUTION: {
      const next = command.continueAsNewWorkflowExecutionCommandAttributes!;
      const type = next.workflowType?.name || run.type;
      if (isDeclared(type)) access.refuse(`continue as ${type}`, 'start it as a child instead');
      Object.assign(next, { workflowType: { name: type }, taskQueue: queueOf(next) });
      stampOrRefuse(call, author, next);
      return access.assertOn(`continue as ${type}`, START, workflowOf(next));
    }
    case CommandType.COMMAND_TYPE_SIGNAL_EXTERNAL_WORKFLOW_EXECUTION: {
      const { execution, signalName } = inOwnNamespace(command.signalExternalWorkflowExecutionCommandAttributes!);
      const isParent = run.parent && execution?.workflowId === run.parent.workflowId && execution?.runId === run.parent.runId;
      if (isParent && signalName === STEPS_SIGNAL) return;
      execution!.runId = await admitTarget('signal', { kind: 'signal', name: signalName! }, execution, isClusterSignal(signalName!));
      return;
    }
    case CommandType.COMMAND_TYPE_REQUEST_CANCEL_EXTERNAL_WORKFLOW_EXECUTION: {
      const target = inOwnNamespace(command.requestCancelExternalWorkflowExecutionCommandAttributes!);
      if (!target.childWorkflowOnly) target.runId = await admitTarget('cancel', CONTROL, target, false);
      return;
    }
    case CommandType.COMMAND_TYPE_UPSERT_WORKFLOW_SEARCH_ATTRIBUTES: {
      const names = Object.keys(command.upsertWorkflowSearchAttributesCommandAttributes?.searchAttributes?.indexedFields ?? {});
      for (const name of names.filter(isReservedAttribute)) access.assertAdministrator(`set the search attribute ${name}`);
      return;
    }
    default:
      access.assertAdministrator(`use the command ${CommandType[command.commandType!] ?? command.commandType}`);
  }
}
