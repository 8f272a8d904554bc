import { describe, expect, it } from 'vitest';
import { NO_WINNER } from '../../services/fuxi/contract.ts';
import { TaskMaster } from '../../services/fuxi/core/task-master/task-master.ts';
import { winningAttempt } from '../../services/fuxi/core/task-master/winners.ts';
import { RUN_SEED, seeds } from '../helpers/seeds.ts';
import { TaskWorld } from './task-world.ts';

/** Runs one task for each seed. The world checks each step, and this checks the outcome against what the programs of the world are made to do. */
function simulate(isGang: boolean): Set<string> {
  const seen = new Set<string>();
  for (let round = 0; round < seeds(2_400); round++) {
    const seed = RUN_SEED * 10_000 + round;
    try {
      const world = new TaskWorld(seed, isGang);
      const outcome = world.run();
      const { winners, failedInstances, progress, decisions } = world.master;
      const hopeless = world.hopelessInstances();
      expect(outcome).toMatchObject({ kind: hopeless.length > world.task.failuresAllowed ? 'failed' : 'done' });
      for (const what of [outcome.kind, ...decisions.map(({ rule }) => rule)]) seen.add(what);
      if (outcome.kind === 'failed') continue;

      expect(failedInstances.map(({ instance }) => instance).sort((a, b) => a - b)).toEqual(hopeless);
      const attempts = world.programs.map((_, instance) => winningAttempt(winners, instance));
      for (const [instance, attempt] of attempts.entries())
        expect(hopeless.includes(instance) ? attempt === NO_WINNER : world.succeeded.has(`${instance}.${attempt}`)).toBe(true);
      expect(progress).toMatchObject({ done: attempts.length, recordsOut: attempts.length - hopeless.length });
      if (isGang) expect(new Set(attempts).size, 'rounds among the winners').toBe(1);
    } catch (error) {
      throw new Error(`seed ${seed}: ${(error as Error).message}`, { cause: error });
    }
  }
  return seen;
}

describe('a TaskMaster with lost nodes, preemption and reordered messages', () => {
  it('honours atOnce, mayFail, retry.delay and the memory of its containers, and fails only if its programs must', () => {
    expect([...simulate(false)]).toEqual(expect.arrayContaining(['done', 'failed', 'may-fail', 'memory', 'give-back', 'backup']));
  });

  it('restarts a gang as one, and counts no failure that the cluster has caused', () => {
    expect([...simulate(true)]).toEqual(expect.arrayContaining(['done', 'failed', 'gang', 'memory', 'give-back']));
  });
});

it('a gang that has lost a container releases the others, so that two gangs never wait for each other', () => {
  const instances = [0, 1].map((index) => ({ index, bytes: 0, preferred: [] }));
  const backup = { enabled: false, slowdown: 2, afterFraction: 0.5 };
  const master = new TaskMaster({ task: 'gang', instances, maxAttempts: 1, backup, gang: true }, 0);
  master.grant(['a', 'b'].map((id) => ({ id, node: id })));
  const { start } = master.decide(0);
  master.lose(['a'], 'a is gone', 1);
  master.decide(1);
  master.finish(start[1]!.id, [], 2);
  expect(master.decide(2).exchange).toMatchObject({ want: 2, holding: [] });
});
