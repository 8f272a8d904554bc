import { afterAll, expect, it } from 'vitest';
import { withFrontend } from '../frontend-under-test.ts';
import { plainClient } from '../plain-client.ts';
import { answersOf, differences, readStored, STORED_CALLS } from './answers.ts';

const front = await withFrontend();
const client = plainClient(front.endpoint);
afterAll(() => client.close().then(front.close));

it.each(Object.entries(STORED_CALLS))('results and error messages are those of dynoxide: %s', async (name, calls) => {
  const stored = readStored()[name]!;
  expect(stored).toHaveLength(calls.length);
  expect(differences(calls, await answersOf(client, calls), stored).filter(({ known }) => !known)).toEqual([]);
});
