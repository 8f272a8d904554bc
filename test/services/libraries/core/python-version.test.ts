import { execFileSync } from 'node:child_process';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { ProjectReader } from '../../../../services/libraries/core/project.ts';
import { downloadRequests, fits, wantedPython } from '../../../../services/libraries/core/python-version.ts';
import { lacks } from '../../../helpers/requirements.ts';
import { RUN_SEED } from '../../../helpers/seeds.ts';

const RELEASES = ['3.9.18', '3.10.0', '3.11.0', '3.11.7', '3.12.1', '3.13.0'];

function wanted({ pin, requires, poetry }: { pin?: string; requires?: string; poetry?: string }) {
  const project: ProjectReader = { kindOf: () => (pin === undefined ? undefined : 'file'), read: () => pin!, filesBelow: () => [] };
  return wantedPython(project, { project: { 'requires-python': requires }, tool: { poetry: { dependencies: { python: poetry } } } });
}

const allowed = (asked: Parameters<typeof wanted>[0]): string[] =>
  RELEASES.filter((release) => fits(wanted(asked)!, { release, implementation: 'cpython' }));

test.skipIf(lacks('python3'))('requires-python allows the releases that pip allows', () => {
  const version = fc.constantFrom('3.9', '3.10', '3.11', '3.11.0', '3.11.7', '3.11.8', '3.12', '3.13.0rc1', '4.0');
  const clause = fc.oneof(
    fc.tuple(fc.constantFrom('>=', '>= ', '>', '<', '<=', '==', '!=', '~='), version).map((parts) => parts.join('')),
    fc.constantFrom('==3.*', '==3.11.*', '!=3.12.*', '<4', '>=3'),
  );
  const isExact = (text: string): boolean => !/(?<!>= ?|~=)3.13.0rc1/.test(text);
  const specifiers = fc
    .sample(fc.array(clause.filter(isExact), { minLength: 1, maxLength: 3 }), { numRuns: 500, seed: RUN_SEED })
    .map((clauses) => clauses.join(', '));
  // In one set, pip takes ~=3.11 and ~=3.11.0 for the same clause.
  const script = `import json, sys
from pip._vendor.packaging.specifiers import SpecifierSet
print(json.dumps([[release for release in sys.argv[1:] if all(release in SpecifierSet(clause) for clause in each.split(","))] for each in json.load(sys.stdin)]))`;
  const ofPip: string[][] = JSON.parse(
    execFileSync('python3', ['-c', script, ...RELEASES], { input: JSON.stringify(specifiers), encoding: 'utf8' }),
  );
  expect(specifiers.map((requires) => [requires, allowed({ requires })])).toEqual(specifiers.map((each, index) => [each, ofPip[index]]));
});

test.each([
  [{ poetry: '^3.12' }, ['3.12.1', '3.13.0']],
  [{ poetry: '~3.11.2' }, ['3.11.7']],
  [{ poetry: '>=3.10 <3.11 || 3.13.*' }, ['3.10.0', '3.13.0']],
  [{ poetry: '<3.12', requires: '>=3.11' }, ['3.11.0', '3.11.7']],
  [{ pin: '# why\r\n3.11\r\n3.12\r\n' }, ['3.11.0', '3.11.7']],
  [{ pin: 'cpython-3.12.1-linux-x86_64-gnu' }, ['3.12.1']],
  [{ pin: '3.11', requires: '>=3.11.2' }, ['3.11.7']],
  [{ pin: '>=3.13' }, ['3.13.0']],
  [{ pin: '3.13t' }, []],
  [{ pin: 'pypy@3.10' }, []],
])('%j allows %j', (asked, releases) => {
  expect(allowed(asked)).toEqual(releases);
});

test.each(['system', 'shop-3.11', '3.11.4/envs/shop', ''])('a .python-version of %j asks for nothing', (pin) => {
  expect(wanted({ pin, poetry: '*' })).toBeUndefined();
});

test('a pin outside requires-python is refused', () => {
  expect(() => wanted({ pin: '3.11', requires: '>=3.12' })).toThrow(/3\.11 \(\.python-version\) and >=3\.12 .* contradict/);
});

test("uv is asked for the pin, or else for each of Poetry's alternatives", () => {
  expect(downloadRequests(wanted({ pin: '3.12', requires: '>=3.9' })!)).toEqual(['3.12']);
  expect(downloadRequests(wanted({ poetry: '~3.9 || ^3.12' })!)).toEqual(['>=3.9,==3.9.*', '>=3.12,==3.*']);
});
