import { ApplicationFailure, type Client, WorkflowFailedError } from '@temporalio/client';
import { expect, test } from 'vitest';
import { startQuery } from '../../infra/temporal/start-query.ts';
import { suggestionOf, typeMismatch } from '../../services/datasets/core/type-mismatch.ts';
import { sqlErrorOf } from '../../services/odps/engine/errors.ts';
import type { QueryDocument } from '../../services/odps/query-contract.ts';

const suggestion = { table: '/a.csv', types: { n: 'text' } };
const { reason } = typeMismatch('x', suggestion);

test.each([
  ['its facts', 'any text', { suggestion }, suggestion],
  ['no message that has facts', reason, {}, undefined],
])('a failed query suggests the types of %s', async (_, message, facts, expected) => {
  expect(suggestionOf(await errorOf('InputCorrupt', message, { task: 'scan', facts }))).toEqual(expected);
});

test('a failed stage is a mistake in the SQL, whatever its message says', async () => {
  const message = 'scan: instance 0 on node-1: any text';
  for (const each of [message, 'any text'])
    expect(sqlErrorOf(await errorOf('InvalidJob', each, { task: 'scan' }))).toMatchObject({ code: 'InvalidSql', reason: 'any text' });
  expect(sqlErrorOf(await errorOf('InvalidJob', message, []))).toMatchObject({ code: 'InvalidJob' });
});

test('a SQL client gets the suggested types as SQL', async () => {
  const error = sqlErrorOf(await errorOf('InputCorrupt', reason, { task: 'scan', facts: { suggestion } }));
  expect(String(error)).toMatch(/files\. Set its type, as in read_csv\('…', types = \{"n":"text"\}\)$/);
});

async function errorOf(type: string, message: string, detail: object): Promise<unknown> {
  const cause = ApplicationFailure.create({ type, message, details: [detail] });
  const result = () => Promise.reject(new WorkflowFailedError('failed', cause, 'NON_RETRYABLE_FAILURE'));
  const client = { workflow: { start: async () => ({ result }) } } as unknown as Client;
  const query = await startQuery(client, 'query', { sql: 'from a' } as QueryDocument);
  return query.result(new AbortController().signal).catch((error) => error);
}
