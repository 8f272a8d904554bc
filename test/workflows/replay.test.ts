import { readdir, readFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { historyFromJSON } from '@temporalio/common/proto-utils';
import { beforeAll, describe, expect, it } from 'vitest';
import { replayErrors } from '../helpers/replay.ts';
import { kebab } from '../histories/store.ts';

/**
 * Jobs live longer than one version of the code: a workflow that began under an older version must replay under this one. Histories of every
 * workflow type lie in test/histories, written by `npx tsx test/histories/record.ts`; a change that breaks one needs `patched`.
 * Those of `fuxiJob` and `fuxiTask` are the last release's, and replay with its code (infra/last-release).
 */
const HISTORIES = new URL('../histories/', import.meta.url);
const names = (await readdir(HISTORIES, { recursive: true })).filter((name) => name.endsWith('.json')).sort();

describe('stored histories', () => {
  let errors: (string | null)[];

  // One worker for all of them: each would load the workflows anew.
  beforeAll(async () => {
    errors = await replayErrors(...(await Promise.all(names.map(read))));
  });

  it('hold every workflow type', async () => {
    const types = Object.keys(await import('../../workflows/index.ts'));
    expect(types.length).toBeGreaterThan(0);
    for (const type of types)
      expect(
        names.some((name) => basename(name).startsWith(`${kebab(type)}-`)),
        `no history of ${type}`,
      ).toBe(true);
  });

  it.each(names)('%s replays', (name) => {
    expect(errors[names.indexOf(name)]).toBeNull();
  });
});

async function read(name: string): Promise<{ workflowId: string; history: ReturnType<typeof historyFromJSON> }> {
  const history = historyFromJSON(JSON.parse(await readFile(new URL(name, HISTORIES), 'utf8')));
  // Children are named after their parent, so it must replay under the id that it had.
  return { workflowId: history.events?.[0]?.workflowExecutionStartedEventAttributes?.workflowId || name, history };
}
