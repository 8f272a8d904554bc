import { expect, it } from 'vitest';
import { withDatabaseName } from '../../../../../services/fuxi/core/duckdb/layout.ts';
import type { DatabaseState } from '../../../../../services/fuxi/duckdb-contract.ts';

it.each([
  ['FROM feitian.raw.t, "Feitian"."a b"."c"', 'FROM "shop".raw.t, "shop"."a b"."c"'],
  ["nextval('feitian.shop.ids')", `nextval('"shop".shop.ids')`],
  ['FROM feitian.t, lake.feitian.t, my_feitian.raw.t', 'FROM feitian.t, lake.feitian.t, my_feitian.raw.t'],
])('gives %s the new name of its database', (before, after) => {
  const state = { setup: before, definitions: { v: { statements: [before] } }, lastRuns: {} } as unknown as DatabaseState;
  expect(withDatabaseName(state, 'shop')).toMatchObject({ database: 'shop', setup: after, definitions: { v: { statements: [after] } } });
});
