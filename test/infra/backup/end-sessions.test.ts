import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { endSessions } from '../../../infra/backup/restore-nuwa.ts';
import { applyBatch } from '../../../services/nuwa/core/tree/apply.ts';
import type { Command } from '../../../services/nuwa/core/tree/command.ts';
import { nodeRows } from '../../../services/nuwa/core/tree/snapshot.ts';
import { newState } from '../../../services/nuwa/core/tree/state.ts';
import { loadSnapshot, writeSnapshot } from '../../../services/nuwa/log/snapshot-file.ts';

it('a restored tree has no sessions of the original, and nothing that they owned', async () => {
  const dir = await mkdtemp(join(tmpdir(), 'feitian-test-sessions-'));
  try {
    const state = newState();
    const create = (request: number, path: string, ephemeral: boolean): Command =>
      ({
        kind: 'create',
        session: 'one',
        request,
        settled: 0,
        path,
        value: new Uint8Array([request]),
        ephemeral,
        parents: true,
      }) as Command;
    const commands: Command[] = [
      { kind: 'openSession', session: 'one', ttlMs: 10_000, creator: 'master' },
      create(1, '/services/master/one', true),
      create(2, '/config/limit', false),
    ];
    applyBatch(state, commands, { index: 1, nowMs: 1_000 });
    const mark = { index: 1, term: 1, config: { members: [] } };
    await writeSnapshot(dir, 'saved', { mark, state, events: [] } as never);
    const pathsIn = async (name: string): Promise<string[]> =>
      [...nodeRows((await loadSnapshot(join(dir, name))).state)].map(([path]) => path);
    expect(await pathsIn('saved')).toContain('/services/master/one');
    await endSessions(join(dir, 'saved'), dir, 'ended');
    expect(await pathsIn('ended')).toEqual(['/', '/config', '/config/limit', '/services', '/services/master']);
    const ended = await loadSnapshot(join(dir, 'ended'));
    expect([ended.mark.index, ended.state.sessions.size]).toEqual([2, 0]);
    expect(ended.state.revision).toBeGreaterThan(state.revision);
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
});
