import { Context } from '@temporalio/activity';

/** The part of Tubo, the node's job agent, that this activity needs. */
export interface LeavingNode {
  leave(control: { graceMs: number; onWaiting: (batches: number) => void; signal: AbortSignal }): Promise<void>;
}

/** Makes Tubo end its jobs and accept no new ones. Runs on the task queue `tubo:<node>`. A retry resumes, even after a restart of Tubo. */
export function createLeaveTubo(node: LeavingNode) {
  return async function leaveTubo({ graceMs }: { graceMs: number }): Promise<void> {
    const context = Context.current();
    await node.leave({ graceMs, onWaiting: (batches) => context.heartbeat({ batches }), signal: context.cancellationSignal });
  };
}
