import { ApplicationFailure, type Client, WorkflowFailedError } from '@temporalio/client';
import { expect, test } from 'vitest';
import { startQuery } from '../../infra/temporal/start-query.ts';
import { suggestionOf, typeMismatch } from '../../services/datasets/core/type-mismatch.ts';
import type { QueryDocument } from '../../services/odps/query-contract.ts';

const suggestion = { table: '/a.csv', types: { n: 'text' } };
const { reason } = typeMismatch('x', suggestion);

test.each([
  ['its facts', 'any text', { suggestion }, suggestion],
  ['the message of an old worker', reason, undefined, suggestion],
  ['no message that has facts', reason, {}, undefined],
])('a failed query suggests the types of %s', async (_, message, facts, expected) => {
  const cause = ApplicationFailure.create({ type: 'InputCorrupt', message, details: [{ task: 'scan', facts }] });
  const result = () => Promise.reject(new WorkflowFailedError('failed', cause, 'NON_RETRYABLE_FAILURE'));
  const client = { workflow: { start: async () => ({ result }) } } as unknown as Client;
  const query = await startQuery(client, 'query', { sql: 'from a' } as QueryDocument);
  expect(await query.result(new AbortController().signal).catch(suggestionOf)).toEqual(expected);
});
