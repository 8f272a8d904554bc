import type { Client } from '@temporalio/client';
import fc from 'fast-check';
import { beforeAll, describe, expect, it } from 'vitest';
import { STATUS } from '../../../infra/errors.ts';
import { eventually } from '../../helpers/eventually.ts';
import { RUN_SEED } from '../../helpers/seeds.ts';
import { ADMINISTRATOR_RIGHTS, JOB } from '../../workflows/rights/expected.ts';
import type { GateStage } from './stage.ts';

const GROUPS = ['eu', 'eu/north', 'eu-west', 'eux', 'us', 'us/eu'];

async function idsOf(client: Client, query: string): Promise<string[]> {
  const ids: string[] = [];
  for await (const { workflowId } of client.workflow.list({ query, pageSize: 3 })) ids.push(workflowId);
  return ids.sort();
}

export const listsSuite = (stage: () => GateStage) =>
  describe('lists', () => {
    let reader: Client;
    const isOfEu = (id: string) => /^eu(\/\w+)? /.test(id);

    beforeAll(async () => {
      const admin = await stage().addKey('admin', ADMINISTRATOR_RIGHTS);
      for (const quotaGroup of GROUPS) {
        const job = { taskQueue: 'feitian', args: [{ ...JOB, quotaGroup }] };
        await admin.workflow.start('fuxiJob', { workflowId: `${quotaGroup} job`, ...job });
        await admin.workflow.start('own', { workflowId: `${quotaGroup} own')`, taskQueue: `${quotaGroup}/queue` });
        await admin.schedule.create({
          scheduleId: `${quotaGroup} daily`,
          spec: {},
          action: { type: 'startWorkflow', workflowType: 'fuxiJob', ...job },
        });
      }
      await eventually(async () => expect(await idsOf(admin, '')).toHaveLength(2 * GROUPS.length));
      reader = await stage().addKey('reader', ['fuxi://local/quota/eu:read']);
    });

    const condition = fc.constantFrom(
      "WorkflowType = 'own'",
      "WorkflowId != 'a ) order by'",
      "WorkflowId = 'eu own\\')'",
      '`FeitianQuotaGroup`="us"',
      'CloseTime IS NULL',
    );
    const { query } = fc.letrec<{ query: string }>((tie) => ({
      query: fc.oneof(
        { maxDepth: 3 },
        condition,
        tie('query').map((inner) => `(${inner})`),
        fc.tuple(tie('query'), fc.constantFrom('OR', 'and'), tie('query')).map((parts) => parts.join(' ')),
      ),
    }));

    it("a query gives what Temporal itself gives, less the others' workflows", async () => {
      await fc.assert(
        fc.asyncProperty(query, async (text) => {
          const expected = (await idsOf(stage().direct, text)).filter(isOfEu);
          expect(await idsOf(reader, text)).toEqual(expected);
          expect(await reader.workflow.count(`${text} GROUP BY ExecutionStatus`)).toMatchObject({ count: expected.length });
        }),
        { seed: RUN_SEED, numRuns: 40, examples: [['']] },
      );
    });

    it('no malformed query shows more', async () => {
      const glue = fc.constantFrom(
        ') OR (',
        '/*(*/) OR (/*)*/',
        '-- (\n) OR ( -- )\n',
        '#(\n) OR (#)\n',
        "OR WorkflowId = '\\\\') OR (",
        "'",
        '`',
        'OR',
      );
      await fc.assert(
        fc.asyncProperty(query, glue, query, async (...parts) => {
          const ids = await idsOf(reader, parts.join(' ')).catch((error) => {
            expect(error.cause?.code).not.toBe(STATUS.ResourceExhausted);
            return [];
          });
          expect(ids.filter((id) => !isOfEu(id))).toEqual([]);
        }),
        { seed: RUN_SEED, numRuns: 100 },
      );
    });

    it('a key without rights on work sees none', async () => {
      expect(await idsOf(await stage().addKey('files', ['pangu://local/:read']), '')).toEqual([]);
    });

    it('pages and counts of schedules have only those of the caller', async () => {
      const request = { namespace: 'default', maximumPageSize: 1 };
      await expect.poll(async () => Number((await reader.workflowService.countSchedules(request)).count)).toBe(2);
      const { schedules } = await reader.workflowService.listSchedules(request);
      expect(schedules.map(({ scheduleId }) => isOfEu(scheduleId!))).toEqual([true]);
    });
  });
