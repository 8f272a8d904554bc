import { expect, it } from 'vitest';
import { RUN_SEED } from '../seeds.ts';
import { generateScenario, type Scenario } from './scenario.ts';
import { shrink } from './shrink.ts';

it('shrinks a month to the events that cause its failure', async () => {
  const month = generateScenario(RUN_SEED);
  const causes = [3, 40, 41, 80].map((at) => month.events[at]!);
  const play = async ({ jobs, events }: Scenario) =>
    causes.every((cause) => events.includes(cause))
      ? { scenario: { jobs, events: events.slice(0, events.indexOf(causes.at(-1)!) + 1) }, message: '' }
      : undefined;
  expect((await shrink((await play(month))!, play, Infinity)).scenario.events).toEqual(causes);
});
