import { expect, it } from 'vitest';
import { isSetName, setName, setsToRemove } from '../../../../services/backup/core/sets.ts';

const sets = (text: string) =>
  text.split(' ').map((state, i) => ({ set: `set-${i + 1}`, finished: state !== 'unfinished', hasAllFiles: state === 'whole' }));

it.each([
  ['whole whole whole', 2, ['set-1']],
  ['whole whole whole', 3, []],
  ['whole whole whole', 1, ['set-2', 'set-1']],
  // Only finished sets count, and unfinished ones are left alone.
  ['whole unfinished whole unfinished', 1, ['set-1']],
  // The newest whole set stays, however many incomplete ones came after it.
  ['whole whole incomplete incomplete', 1, ['set-3', 'set-1']],
  ['incomplete incomplete incomplete', 1, ['set-2', 'set-1']],
  ['unfinished', 1, []],
])('of %s the oldest go, when %d are kept', (states, keep, removed) => {
  expect(setsToRemove(sets(states).reverse(), keep)).toEqual(removed);
});

it('names sets by their time', () => {
  const name = setName(Date.UTC(2026, 11, 21, 5, 30, 7, 250), '3fa2c1d4-0000-4000-8000-000000000000');
  expect(name).toBe('20261221T053007Z-3fa2c1');
  expect(isSetName(name)).toBe(true);
  expect(isSetName('../etc')).toBe(false);
});
