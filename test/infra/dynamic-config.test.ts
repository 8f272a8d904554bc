import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { DYNAMIC_CONFIG } from '../../infra/temporal-server/dev-server.ts';

it("the file for one's own Temporal has the settings of a local cluster", () => {
  const settings = parse(readFileSync(new URL('../../infra/temporal/dynamic-config.yaml', import.meta.url), 'utf8'));
  expect(settings).toEqual(Object.fromEntries(Object.entries(DYNAMIC_CONFIG).map(([name, value]) => [name, [{ value }]])));
});
