import { expect, it } from 'vitest';
import { systemClock } from '../../../../services/base/clock.ts';
import { HedgedReads } from '../../../../services/pangu/client/hedge.ts';

it('a read whose server stands still is answered by another, also when there were too many late ones to pay for', async () => {
  const hedges = new HedgedReads(systemClock);
  const read = () =>
    hedges.read<{ node: string }, string, never>({
      replicas: [{ node: 'still' }, { node: 'well' }],
      bytes: 100,
      ask: async ({ node }, signal) => {
        if (node === 'still') await new Promise((resolve) => signal.addEventListener('abort', resolve));
        return { value: node };
      },
      onStall: () => {},
    });
  const answers = await Promise.all(Array.from({ length: 50 }, read));
  expect(new Set(answers.map((answer) => 'value' in answer && answer.value))).toEqual(new Set(['well']));
});
