import { afterAll, beforeAll } from 'vitest';
import { listsSuite } from './lists.suite.ts';
import { type GateStage, openGateStage } from './stage.ts';
import { startsSuite } from './starts.suite.ts';
import { tableSuite } from './table.suite.ts';
import { workersSuite } from './workers.suite.ts';

let stage: GateStage;

beforeAll(async () => {
  stage = await openGateStage();
});
afterAll(() => stage?.stop());

listsSuite(() => stage);
startsSuite(() => stage);
workersSuite(() => stage);
tableSuite(() => stage);
