import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import type { Client } from '@temporalio/client';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { sendArchives } from '../../infra/cli/fuxi/local-programs.ts';
import { cleanSentPrograms } from '../../infra/temporal/clean-sent-programs.ts';
import { silentLogger } from '../../services/base/log.ts';
import { SENT_PROGRAMS_DIRECTORY } from '../../services/fuxi/contract.ts';
import { type PanguCluster, startPanguCluster } from '../helpers/pangu-cluster.ts';

let cluster: PanguCluster;
beforeAll(async () => void (cluster = await startPanguCluster()));
afterAll(() => cluster?.stop());

test.each(['', '/teams/sales'])(
  'programs that were sent to %j are kept while a schedule or a job as old as they are has them, and removed afterwards',
  async (home) => {
    const { pangu } = cluster;
    const path = `${home}${SENT_PROGRAMS_DIRECTORY}/digest.tgz`;
    if (home) await pangu.writeFile('/teams/notes.txt', 'no team', { parents: true });
    const clean = async (before: Date, oldJobs: number, scheduled = ''): Promise<boolean> => {
      const schedule = {
        list: () => [{ scheduleId: 'job-report' }],
        getHandle: () => ({ describe: async () => ({ action: { args: [{ programs: scheduled }] } }) }),
      };
      const client = { workflow: { count: async () => ({ count: oldJobs }) }, schedule } as unknown as Client;
      await cleanSentPrograms({ pangu, client, log: silentLogger, before });
      return pangu.stat(path).then(
        () => true,
        () => false,
      );
    };
    const [earlier, later] = [new Date(Date.now() - 60_000), new Date(Date.now() + 60_000)];
    expect(await clean(later, 0)).toBe(false); // nothing was sent yet

    await sendArchives(pangu, [{ path, archive: Buffer.from('programs'), names: [] }]);
    const { modifiedAtMs } = await pangu.stat(path);
    await sendArchives(pangu, [{ path, archive: Buffer.from('programs'), names: [] }]);
    expect((await pangu.stat(path)).modifiedAtMs).toBe(modifiedAtMs); // written once a day at most
    expect((await pangu.readFile(path)).toString()).toBe('programs');

    const image = `${SENT_PROGRAMS_DIRECTORY}/digest.tar`;
    const file = fileURLToPath(import.meta.url);
    for (const _ of [1, 2]) await sendArchives(pangu, [], [{ path: image, file }]);
    expect(await pangu.readFile(image)).toEqual(await readFile(file));

    expect(await clean(earlier, 0)).toBe(true);
    expect(await clean(later, 1)).toBe(true);
    expect(await clean(later, 0, `pangu://local${path}`)).toBe(true);
    expect(await clean(later, 0)).toBe(false);
  },
);
