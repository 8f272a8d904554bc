import { expect, test } from 'vitest';
import { failureMessage } from '../../../../services/libraries/core/failure-message.ts';

test.each([
  [
    'error: No solution found\n  cause: Because there is no version of six==99',
    'No solution found: Because there is no version of six==99',
  ],
  ['  × No solution found\n  ╰─▶ Because six was not found', 'No solution found: Because six was not found'],
  ['Collecting six\nERROR: No matching distribution found for six==99\n\n[notice] A new pip', 'No matching distribution found for six==99'],
  [
    'npm error code E404\nnpm error 404 Not Found - GET /nope\nnpm error 404\nnpm error A complete log is in /x',
    '404 Not Found - GET /nope',
  ],
  ['error: of an earlier step\n$ next\nsh: 1: npm: not found', 'sh: 1: npm: not found (exit code 1)'],
  ['', '(exit code 1)'],
])('the first line has the reason in %j', (output, reason) => {
  expect(failureMessage(`$ step\n${output}\n`, 'exit code 1').split('\n')[0]).toBe(`the libraries could not be installed: ${reason}`);
});
