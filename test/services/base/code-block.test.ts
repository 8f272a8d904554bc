import { expect, test } from 'vitest';
import { codeBlock, codeSpan } from '../../../services/base/code-block.ts';

test('text cannot end its code block', () => {
  expect(codeBlock('a `b`')).toEqual(['```', 'a `b`', '```']);
  expect(codeBlock('**bold**\n````\n# title')).toEqual(['`````', '**bold**\n````\n# title', '`````']);
});

test('text cannot end its inline code', () => {
  expect(['/a', '/a``b`', '/a\n\n# b'].map(codeSpan)).toEqual(['`/a`', '``` /a``b` ```', '`/a  # b`']);
});
