/** Runs the real bundle of workflows in the sandbox of Temporal's SDK, without a server or a worker. */
import vm from 'node:vm';
import { msToTs, TypedSearchAttributes } from '@temporalio/common';
import { ReusableVMWorkflowCreator } from '@temporalio/worker/lib/workflow/reusable-vm';
import { UPGRADE_WAIT_MARKER } from '../../../services/fuxi/activities-contract.ts';
import { FEITIAN_QUEUE } from '../../../services/fuxi/contract.ts';

/** The SDK's messages, as in `coresdk.workflow_activation` and `coresdk.workflow_commands`. */
// biome-ignore lint/suspicious/noExplicitAny: every field of the generated types is optional
export type Message = Record<string, any>;

export interface RunIds {
  workflowType: string;
  workflowId: string;
  runId: string;
  firstExecutionRunId: string;
  continuedFromExecutionRunId?: string;
  parent?: { workflowId: string; runId: string };
}

export interface Workflow {
  /** Throws if the workflow task fails. @returns its commands, and its calls of the sink `cancelBatch` */
  activate(jobs: Message[], nowMs: number): Promise<Message[]>;
  dispose(): Promise<void>;
}

export type Sandbox = (ids: RunIds, nowMs: number) => Promise<Workflow>;

/** The SDK's `ProcessWorkflowActivationJobsAsSingleBatch`, which a real worker has too. */
const FLAGS = [1, 2];

/** The SDK's context passes each use of a global through an interceptor, which is slow. This gives it an ordinary global object. */
function withPlainGlobals<Result>(create: () => Result): Result {
  const { createContext } = vm;
  vm.createContext = (_, options) => createContext(vm.constants.DONT_CONTEXTIFY, options);
  try {
    return create();
  } finally {
    vm.createContext = createContext;
  }
}

export function createSandbox(bundle: string): Sandbox {
  const script = new vm.Script(bundle.slice(0, bundle.lastIndexOf('//# sourceMappingURL')), { filename: 'workflows.js' });
  const allowsPatch = (_: unknown, patchId: string): boolean => patchId !== UPGRADE_WAIT_MARKER;
  // The constructor installs no promise hook, and without a timeout no call starts a watchdog thread.
  const creator = withPlainGlobals(
    () => new ReusableVMWorkflowCreator(script, {} as never, undefined as never, { has: () => true } as never, allowsPatch),
  );
  return async (ids, startMs) => {
    const times = { startTime: new Date(startMs), runStartTime: new Date(startMs) };
    const unsafe = { now: Date.now, isReplaying: false };
    const attributes = { searchAttributes: {}, typedSearchAttributes: new TypedSearchAttributes() };
    const info = { ...ids, ...times, ...attributes, unsafe, namespace: 'default', taskQueue: FEITIAN_QUEUE, attempt: 1 };
    const workflow = await creator.createWorkflow({ info, randomnessSeed: [1, 2, 3], now: startMs } as never);
    return {
      async activate(jobs, nowMs) {
        const timestamp = msToTs(nowMs);
        const { successful, failed } = await workflow.activate({ jobs, timestamp, availableInternalFlags: FLAGS } as never);
        const calls = (await workflow.getAndResetSinkCalls()).filter(({ fnName }) => fnName === 'cancelBatch');
        if (failed)
          throw new Error(`a workflow task of ${ids.workflowId} failed: ${failed.failure?.stackTrace ?? failed.failure?.message}`);
        return [...calls.map(({ args }) => ({ cancelBatch: args[1] })), ...(successful!.commands ?? [])];
      },
      dispose: () => workflow.dispose(),
    };
  };
}
