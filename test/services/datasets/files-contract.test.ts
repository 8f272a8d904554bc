import { expect, it } from 'vitest';
import { storedPathOf, unpublishedVersion } from '../../../services/datasets/files-contract.ts';

const version = unpublishedVersion('1', '/private/file');

it.each(['extract/a.csv', '/tried/a.csv'])('%s is read where its version says', (path) => {
  expect(storedPathOf(path, version)).toBe('/private/file');
});

it.each(['oss://bucket/a.csv', 'file:///data/a.csv'])('the version of %s leads to no file of Pangu', (path) => {
  expect(storedPathOf(path, version)).toBe(path);
});
