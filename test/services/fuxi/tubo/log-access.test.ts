import { expect, test } from 'vitest';
import { tryOr } from '../../../../services/base/errors.ts';
import { AttemptTable } from '../../../../services/fuxi/tubo/attempt-table.ts';
import { createLogAccess } from '../../../../services/fuxi/tubo/log-access.ts';
import { NOBODY } from '../../../../services/kuafu/guard-contract.ts';
import { principalWith } from '../../../workflows/rights/expected.ts';

const table = new AttemptTable();
for (const user of ['ann', 'default'])
  table.begin({ runId: user, task: 't', instance: 0, attempt: 1, startedAtMs: 0, owner: { user, quotaGroup: 'sales/eu' } });

test.each([
  ['ann', 'quota/sales:run', 'ann', true],
  ['ann', 'quota/ads:run', 'ann', 'denied'],
  ['ann', 'quota/sales:run', 'unknown', false],
  ['ann', 'quota/sales:read,run', undefined, 'denied'],
  ['bob', 'quota/sales:run,write', 'ann', 'denied'],
  ['bob', 'quota/sales:read', 'ann', true],
  ['bob', 'runs:read', 'unknown', true],
  ['default', 'quota/sales:run', 'default', 'denied'],
])('%s with %s asks for the logs of the run %s: %s', (user, right, runId, expected) => {
  const { may } = principalWith([`fuxi://local/${right}`]);
  const caller = {
    ...NOBODY,
    name: `user/${user}`,
    refusal: (operation: string, resource: string) => (may(operation, resource) ? undefined : 'no'),
  };
  expect(tryOr(() => createLogAccess(table, 'local')(caller, runId), 'denied')).toBe(expected);
});

test.each(['../x', 'a/b'])('the run id %s is refused, whoever asks', (runId) => {
  expect(() => createLogAccess(new AttemptTable(), 'test')(NOBODY, runId)).toThrow(expect.objectContaining({ code: 'InvalidRequest' }));
});
