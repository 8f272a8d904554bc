import { expect, test } from 'vitest';
import { compareResponses } from '../../../../services/dayu/core/judge-answers.ts';

const answers = (requests: number, errors = 0, medianMs = 10) => [{ requests, errors, medianMs }];

test.each([
  ['fails where the old one did not', answers(40, 10), answers(500), true],
  ['fails, and has nothing to be compared with', answers(40, 10), [], true],
  ['has too few requests', answers(19, 19), answers(500), false],
  ['has too few errors', answers(20, 4), answers(500), false],
  ['fails as often as the old one', answers(100, 52), answers(500, 250), false],
  ['fails more often only by chance', answers(20, 7), answers(500, 100), false],
  ['fails a little more often', answers(500, 20), answers(500), false],
  ['is much slower', answers(20, 0, 400), answers(500), true],
  ['is slower, but still quick', answers(20, 0, 200), answers(500), false],
  ['is slow, and has nothing to be compared with', answers(20, 0, 9_000), answers(3), false],
])('a new instance that %s', (_, ofNew, ofOld, isWorse) => {
  expect(compareResponses(ofNew, ofOld).isWorse).toBe(isWorse);
});

test('says when it could not judge, or not compare', () => {
  expect(compareResponses([], []).text).toBe('answers not judged: 0 of 20 requests came');
  expect(compareResponses([...answers(15, 1), ...answers(15, 0, 30)], []).text).toBe(
    '1 of 30 requests got 5xx, median 10 ms; too few requests came before to compare',
  );
});
