import { expect, test } from 'vitest';
import { extendedPackages } from '../../../../services/libraries/core/extended-packages.ts';

test.each([
  ['\uFEFF{ /* "extends": "no" */ "include": ["src/**/*"], "extends": ["a/x.json", "@b/c/y",], // why\n }', ['a', '@b/c']],
  ['{ "ts-node": { "extends": "no" }, "extends": "a" }', ['a']],
  ['{ "extends": "@b\\/c" }', ['@b/c']],
  ['{ "extends": 1 }', []],
  ['{', []],
])('the tsconfig.json %j extends %j', (text, packages) => {
  expect(extendedPackages({ kindOf: () => 'file', read: () => text, filesBelow: () => [] }, 'tsconfig.json')).toEqual(packages);
});
