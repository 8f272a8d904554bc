import { writeFile } from 'node:fs/promises';
import { afterAll, expect, test } from 'vitest';
import { clusterLayoutOf } from '../../infra/directory/layout.ts';
import { createNodeProvider } from '../../infra/worker/node-provider.ts';
import { clearTestDirectories, newTestDirectory } from '../helpers/cluster-directories.ts';

afterAll(clearTestDirectories);

test('where there is no local cluster a person adds and removes nodes', async () => {
  for (const dir of [undefined, await newTestDirectory()]) {
    const provider = createNodeProvider(dir);
    expect(await provider.add({ id: 'node-5', rack: 'rack-a' })).toBe('manual');
    expect(await provider.remove('node-5')).toBe('manual');
    await provider.deleteData('node-5');
  }
});

test('a launcher that died is waited for: nodes of its cluster come from nobody else', async () => {
  const dir = await newTestDirectory();
  await writeFile(clusterLayoutOf(dir).recordFile, JSON.stringify({ launchId: 'gone', processes: [], ports: [] }));
  await expect(createNodeProvider(dir).add({ id: 'node-5', rack: 'rack-a' })).rejects.toMatchObject({ code: 'NotRunning' });
});
