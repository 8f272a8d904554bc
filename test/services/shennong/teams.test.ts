import { expect, test } from 'vitest';
import { recipientsShownTo } from '../../../services/shennong/teams.ts';

test("a member learns that the administrator is told of the team's failures, but not where", () => {
  const fallback = { group: 'default', to: ['mailto:admin@example.org'] };
  const ads = { group: 'ads', to: ['mailto:ads@example.org'] };
  expect(recipientsShownTo('sales', [ads])).toEqual([]);
  expect(recipientsShownTo('sales', [ads, fallback])).toEqual([{ group: 'default', to: ["the administrator's addresses"] }]);
  expect(recipientsShownTo('ads', [ads, fallback])).toEqual([ads]);
});
