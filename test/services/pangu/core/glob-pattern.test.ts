import { describe, expect, it } from 'vitest';
import { globMatcher } from '../../../../services/pangu/core/glob-match.ts';
import { parseGlob, patternsOfNames } from '../../../../services/pangu/core/glob-pattern.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../../helpers/seeds.ts';

function matches(pattern: string, name: string): boolean {
  const [segment] = parseGlob(`/${pattern}`, 'local');
  if (segment!.kind === 'deep') throw new Error('deep');
  return segment!.kind === 'literal' ? segment!.name === name : segment!.matches(name);
}

describe('glob patterns', () => {
  it.each([
    ['*.txt', 'a.txt', true],
    ['*.txt', '.txt', true],
    ['*.txt', 'atxt', false],
    ['*', '.hidden', true],
    ['?', '\u00fc', true],
    ['part-[0-9]*', 'part-00', true],
    ['[!a]b', 'cb', true],
    ['[!a]b', 'ab', false],
    ['{a,bc}.x', 'bc.x', true],
    ['{a,bc}.x', 'abc.x', false],
    ['a\\*', 'a*', true],
    ['a\\*', 'ab', false],
    ['(a|b)*', 'a', false],
    ['(a|b)*', '(a|b)c', true],
    ['!*', 'a', false],
    ['!*', '!a', true],
    ['a+*', 'aa', false],
    ['a+*', 'a+', true],
    ['*(x)', 'x', false],
    ['*(x)', 'a(x)', true],
    ['report (1).txt', 'report (1).txt', true],
    ['a.b*', 'axb', false],
    ['*a*b', 'xaab', true],
    ['*a*b', 'xaabc', false],
    ['a{b,c{d,e}}?', 'acex', true],
    ['a{b,c{d,e}}?', 'acx', false],
    ['{a,b}*{c,d}', 'b-c', true],
    ['{,x}a*', 'xa', true],
    ['{a}*', '{a}b', true],
    ['[^a-c]*', 'b', false],
    ['[a-]*', '-', true],
    ['[{]*', '{x', true],
    ['[a\\]b]*', ']x', true],
    ['[a\\-z]*', 'm', false],
    ['[]a]', ']', true],
    ['[]a]', 'a', true],
    ['[!]]', ']', false],
    ['[!]]', 'a', true],
    ['[[:digit:]]', '5', true],
    ['[[:digit:]]', 'd', false],
    ['[![:digit:]x]', 'x', false],
    ['[[:alpha:]_]*', '\u98de', true],
    ['[[]x', '[x', true],
    ['[{a,b}]', 'b', true],
    ['[{a,b}]', ',', false],
    ['a}*', 'a}b', true],
    ['\u{1f600}?', '\u{1f600}\u{1f600}', true],
    [`${'*a'.repeat(30)}*b`, 'a'.repeat(250), false],
  ])('%j over %j: %j', (pattern, name, expected) => {
    expect(matches(pattern, name)).toBe(expected);
  });

  it('takes ** once, however often it follows itself', () => {
    expect(parseGlob('/**/**/a/**/**', 'local').map(({ kind }) => kind)).toEqual(['deep', 'literal', 'deep']);
  });

  it('goes straight to names without wildcards, and takes ** for any number of directories', () => {
    expect(parseGlob('pangu://local/a/b*/**/c', 'local').map(({ kind }) => kind)).toEqual(['literal', 'wild', 'deep', 'literal']);
  });

  it.each([
    'a/*',
    '/a//b',
    '/{a,b/c}',
    '/[a',
    '/[!]',
    '/[]',
    '/[a\\]',
    '/[[:number:]]',
    '/[[=a=]]',
    '/{[a,b],c}',
    '/[[.a.]]',
    '/a{1..3}',
    'pangu://other/*',
  ])('refuses %j', (pattern) => {
    expect(() => parseGlob(pattern, 'local')).toThrow(expect.objectContaining({ code: 'EINVAL' }));
  });
});

it('the patterns of a seeded half of 20,000 names are short, and match each of those names once', () => {
  const random = seededRandom(RUN_SEED);
  const odd = Array.from({ length: 100 }, () => Array.from({ length: 3 }, () => '12a,{}[*\\$&'[random.int(11)]).join(''));
  const names = [...new Set(odd), ...Array.from({ length: 20_000 }, (_, i) => `part-${i}.parquet`)];
  const chosen = names.filter(() => random.int(2));
  const patterns = patternsOfNames(chosen);
  expect(patterns.flatMap((pattern) => names.filter(globMatcher(pattern))).sort()).toEqual(chosen.sort());
  expect(patterns.join('').length).toBeLessThan(6 * chosen.length);
});
