import { ApplicationFailure } from '@temporalio/activity';
import type { WorkflowFailedError, WorkflowHandle } from '@temporalio/client';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { FEITIAN_QUEUE } from '../../../services/fuxi/contract.ts';
import { ODPS_QUERY, type PlannedQuery, type QueryProgress } from '../../../services/odps/query-contract.ts';
import { openStage, play, type Stage, succeed } from '../../helpers/fuxi-workflows.ts';

let stage: Stage;
beforeAll(async () => {
  stage = await openStage(['node-1']);
});
afterAll(() => stage?.close());

const plan = { tasks: { s1: { instances: 1, bytes: [], preferred: [], nodes: [], inputBytes: 0, inputFiles: 0 } } };
const planned: PlannedQuery = {
  job: { name: 'query', tasks: { s1: { run: { command: ['true'] }, retry: { maxAttempts: 1 }, backup: { enabled: false } } } },
  notes: ['median over all rows: one instance calculates it'],
};
const document = { sql: 'select median(a) from t', destination: 'pangu://local/out/median' };

const ask = (workflowId: string, argument: unknown): Promise<WorkflowHandle> =>
  stage.environment.client.workflow.start(ODPS_QUERY, { taskQueue: FEITIAN_QUEUE, workflowId, args: [argument] });
const progressOf = (handle: WorkflowHandle) => handle.query<QueryProgress>('progress');

it('runs the stages of a query as a job, and says what runs as one instance', async () => {
  const asked: unknown[] = [];
  const more = {
    planQuery: async (request: unknown) => {
      asked.push(request);
      return planned;
    },
  };
  const { result } = await play(stage, { plan, runBatch: succeed, more }, async () => {
    const handle = await ask('median', document);
    return { answer: await handle.result(), progress: await progressOf(handle) };
  });
  expect(asked).toMatchObject([{ id: 'median', query: { ...document, format: 'parquet', quotaGroup: 'default' } }]);
  expect(result.answer).toMatchObject({ tasks: { s1: { done: 1 } } });
  expect(result.progress).toMatchObject({ phase: 'done', notes: planned.notes, job: { workflowId: 'median-stages' } });
});

it('uses the plan that the service sends with a query', async () => {
  const { result } = await play(stage, { plan, runBatch: succeed }, async () => (await ask('planned', { ...document, planned })).result());
  expect(result).toMatchObject({ tasks: { s1: { done: 1 } } });
});

it('fails with the reason of a stage', async () => {
  const runBatch = () => Promise.reject(new Error('unexpected'));
  const fails = {
    planQuery: async () => {
      throw ApplicationFailure.create({ nonRetryable: true, type: 'UnknownTable', message: 'there is no table t' });
    },
  };
  const { result } = await play(stage, { plan, runBatch, more: fails }, async () => {
    const handle = await ask('unknown', document);
    const failure = await handle.result().catch((error: WorkflowFailedError) => error.cause);
    return { failure, progress: await progressOf(handle) };
  });
  expect(result.failure).toMatchObject({ type: 'UnknownTable', message: 'there is no table t' });
  expect(result.progress.phase).toBe('failed');
});

it('plans again with the type that a stage asks for, but only once for each', async () => {
  const asked: unknown[] = [];
  const planQuery = async ({ types }: { types?: unknown }) => {
    asked.push(types);
    return planned;
  };
  const onPlan = () => {
    const facts = { suggestion: { table: 'pangu://local/a.csv', types: { n: 'text' } } };
    throw ApplicationFailure.create({ nonRetryable: true, type: 'InputCorrupt', message: 'no BIGINT', details: [{ facts }] });
  };
  const { result } = await play(stage, { plan, runBatch: succeed, onPlan, more: { planQuery } }, async () =>
    (await ask('unlike', document)).result().catch((error: WorkflowFailedError) => error.cause),
  );
  expect(asked).toEqual([undefined, { 'pangu://local/a.csv': { n: 'text' } }]);
  expect(result).toMatchObject({ type: 'InputCorrupt' });
});

it('refuses a document with mistakes', async () => {
  const { result } = await play(stage, { plan, runBatch: succeed }, async () =>
    (await ask('wrong', { sql: '', to: 'x' })).result().catch((error: WorkflowFailedError) => error.cause),
  );
  expect(result).toMatchObject({ type: 'InvalidQuery' });
  expect(String((result as Error).message)).toMatch(/sql.*must be a query/s);
});
