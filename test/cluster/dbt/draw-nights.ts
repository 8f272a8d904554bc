import type { Random } from '../../../services/base/random.ts';

/** Each of the kinds in a random order, and then random ones until there are `FEITIAN_TEST_NIGHTS`. */
export function drawNights<Kind>(random: Random, kinds: readonly Kind[]): Kind[] {
  const nights: Kind[] = [];
  for (const kind of kinds) nights.splice(random.int(nights.length + 1), 0, kind);
  while (nights.length < NIGHTS_MIN) nights.push(kinds[random.int(kinds.length)]!);
  return nights;
}

const NIGHTS_MIN = Number(process.env.FEITIAN_TEST_NIGHTS ?? 0);

/** An idle machine needs about a twentieth of this. */
export const NIGHTS_TIMEOUT_MS = Math.max(15, NIGHTS_MIN) * 180_000;
