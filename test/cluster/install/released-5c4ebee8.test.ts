import { join } from 'node:path';
import { S3 } from '@aws-sdk/client-s3';
import { beforeAll, describe, expect, it } from 'vitest';
import type { Made } from '../../fixtures/released/cluster/contents.ts';
import {
  type MadeForTeam,
  OBJECT,
  ORDERS,
  PIPELINE_DATE,
  SECRET_JOB,
  TEAM,
  TOTALS_JOB,
} from '../../fixtures/released/cluster/team-contents.ts';
import { resultOf } from '../../helpers/cluster.ts';
import { pipelines } from '../../helpers/pipelines.ts';
import { feitian } from '../../infra/feitian.ts';
import { releasedSuite, useReleasedCluster } from './released.suite.ts';

const released = useReleasedCluster<Made & MadeForTeam>('5c4ebee8.tar.br');

// This runs first: ten minutes after its start, the cluster deletes the kept outputs that have expired in the archive.
describe('the work of a team in the released version', () => {
  const { write, succeed } = pipelines(() => released().cluster);
  const asAnn = (...args: string[]) => {
    const { cluster, made } = released();
    const FEITIAN_IDENTITY = join(cluster.dir, made.variables.FEITIAN_IDENTITY!.split('/cluster/')[1]!);
    return feitian(args, { FEITIAN_DIR: cluster.dir, FEITIAN_IDENTITY });
  };
  const runJob = async (job: object) => {
    const { code, stdout, stderr } = await asAnn('job', 'submit', await write('job.json', JSON.stringify(job)), '--json');
    expect(code, stderr).toBe(0);
    return await resultOf(released().cluster.temporal.workflow.getHandle(JSON.parse(stdout).id));
  };
  const lineage = async (): Promise<string> => (await asAnn('lineage', 'shop.totals')).stdout;

  it("keeps a member's access key, and the team's bucket", async () => {
    const { cluster, made } = released();
    const credentials = { accessKeyId: made.variables.AWS_ACCESS_KEY_ID!, secretAccessKey: made.variables.AWS_SECRET_ACCESS_KEY! };
    const { Body } = await new S3({ ...cluster.cluster.info.oss, credentials }).getObject(OBJECT);
    expect(await Body!.transformToString()).toBe(OBJECT.Body);
  });

  describe("with the member's key, whose rights must be renewed after 30 days", () => {
    beforeAll(async () => void (await succeed('key', 'grant', 'ann', '--team', TEAM)));

    it("reads the team's files, and no others", async () => {
      expect((await asAnn('fs', 'cat', ORDERS.path)).stdout).toBe(ORDERS.text);
      expect(await asAnn('fs', 'cat', '/disks/original')).toMatchObject({ code: 1, stdout: '' });
    });

    it('has its lineage and kept outputs, and notices a new input', async () => {
      expect(await lineage()).toMatch(/state +fresh\nmade by +job totals/);
      // That release's SQL used the host's time zone, so what it has kept is not reused.
      expect((await runJob(TOTALS_JOB)).tasks.doubled!.skipped).toBeUndefined();
      expect((await runJob(TOTALS_JOB)).tasks.doubled).toMatchObject({ instances: 1, skipped: 1 });
      await released().cluster.pangu.writeFile('/teams/shop/orders/late.csv', 'city,amount\nTurin,1\n');
      expect(await lineage()).toMatch(/state +stale/);
      await runJob(TOTALS_JOB);
      expect((await asAnn('sql', '--csv', '-e', 'from shop.totals order by city')).stdout).toBe('city,total\nLyon,30\nTurin,12\n');
    });

    it('gives its secret to a job', async () => {
      expect((await runJob(SECRET_JOB)).tasks.compare!.skipped).toBeFalsy();
    });
  });

  it('finishes its open pipeline, with the table of an earlier step', async () => {
    const { cluster, made } = released();
    await cluster.temporal.workflow.getHandle(`gated.${PIPELINE_DATE}`).executeUpdate('approve');
    const { values } = await resultOf(cluster.temporal.workflow.getHandle(made.pipelineJobId));
    expect(values!.gated![0]!.value).toEqual([{ day: PIPELINE_DATE, code: 1, program: 1 }]);
  });
});

releasedSuite(released);
