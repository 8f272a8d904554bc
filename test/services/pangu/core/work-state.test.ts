import { expect, it } from 'vitest';
import { WorkState } from '../../../../services/pangu/core/work-state.ts';

it('a balance expects on an emptier node at most what it moves, because a repair brings the rest', () => {
  const state = new WorkState('balance', { user: 'alice', nodes: [] }, 0);
  const nodes = [{ id: 'n2', rack: 'r2', up: true, replicas: 0, bytes: 0, target: 700 }];
  state.recordPlan({ kind: 'balance', replicas: 0, bytes: 100, nodes, byCopies: {}, steps: [] });
  expect(state.progress().nodes).toMatchObject({ n2: { bytesLeft: 100 } });
});
