import type { Client } from '@temporalio/client';
import { ignoreCodes } from '../../services/base/errors.ts';
import { type Job, publishedOutput } from '../../services/fuxi/core/document/job.ts';
import { formerNamesOf } from '../../services/fuxi/core/document/job-names.ts';
import { isStepTable } from '../../services/fuxi/core/job-master/pipelines.ts';
import { DEFAULT_GROUP } from '../../services/fuxi/groups-contract.ts';
import { keepsRows } from '../../services/fuxi/tables-contract.ts';
import type { LineageClient } from '../../services/lineage/client.ts';
import type { Output } from '../../services/lineage/contract.ts';
import { findVisibleSchedule } from '../temporal/visible-schedule.ts';

/** Says which outputs of other, scheduled jobs a job would replace. Merges and appends are meant to share a table, and don't count. */
export async function replacedOutputNotes(client: Client, lineage: Pick<LineageClient, 'publishersOf'>, job: Job): Promise<string[]> {
  const outputs = Object.values(job.tasks).flatMap((task): Output[] => {
    const [{ load }, directory] = [task, publishedOutput(task)?.directory];
    return [
      ...(directory && !isStepTable(directory) ? [{ location: directory }] : []),
      ...(load && !keepsRows(load) ? [{ location: load.table, partition: load.partition }] : []),
    ];
  });
  const found = outputs.length > 0 ? await lineage.publishersOf({ outputs }).catch(ignoreCodes('InvalidTarget')) : undefined;
  const names = [job.partOf ?? job.name, ...formerNamesOf(job)];
  const others = found?.publishers.filter((each) => !names.includes(each.job) || each.quotaGroup !== job.quotaGroup) ?? [];
  const notes: string[] = [];
  for (const { job: name, quotaGroup, location } of new Map(others.map((each) => [`${each.job} ${each.quotaGroup}`, each])).values()) {
    const schedule = await findVisibleSchedule(client, name);
    if (schedule && (schedule.document.quotaGroup ?? DEFAULT_GROUP) === quotaGroup)
      notes.push(`${job.trial ? 'a promotion' : job.name} replaces ${location}, which is the output of the scheduled job ${name}`);
  }
  return notes;
}
