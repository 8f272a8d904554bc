/** Moves replicas until all nodes are equally full relative to their size. Useful after adding or removing nodes, or after uneven growth. */
import type { WorkResult } from '../../services/pangu/work-contract.ts';
import { stepActivities, WorkRun } from './work-run.ts';

export async function panguBalance(document: unknown): Promise<WorkResult> {
  const run = new WorkRun('balance', document);
  return run.main(async () => {
    // Only nodes that were too full at the start give replicas away. Otherwise new data that users write could make replicas move back and forth.
    const givers = run.state.plan!.nodes.filter(({ bytes, target }) => bytes > target).map(({ id }) => id);
    for (let stepNumber = 1; ; stepNumber++) {
      const { done } = await run.step('all', (stepMs) => {
        const { rate: bytesPerSecond } = run.state;
        return stepActivities.balanceStep.executeWithOptions({ summary: `move replicas to emptier nodes, step ${stepNumber}` }, [
          { stepMs, bytesPerSecond, givers },
        ]);
      });
      if (done) return 'done';
      await run.maybeContinue(panguBalance);
    }
  });
}
