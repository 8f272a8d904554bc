/** Does what the message of a refusal says, as a user would. */
import assert from 'node:assert/strict';
import { batchOf } from './model.ts';
import type { EndedRun, PlayedJob } from './played-job.ts';

export async function followAdvice(job: PlayedJob, { failure, date, code }: EndedRun): Promise<void> {
  const { type, message } = failure!;
  const target = job.target(type === 'ConnectionRefused' ? 'outside' : 'inside')!;
  job.damagedAt[target.side] = job.runs.length;

  const alter = /alter table \S+ (?:add "(\w+)" ([A-Z]+)|drop (?:column )?"(\w+)")/.exec(message);
  if (alter) return target.alter(alter[0], alter[1] ?? alter[3]!, alter[2]);
  const retype = /alter table \S+ alter "(\w+)" type ([A-Z]+)/.exec(message);
  if (retype) return target.alter(retype[0], retype[1]!, retype[2]);
  if (message.includes('"newColumns": "add"')) {
    job.code = { ...job.code, newColumns: true };
    return;
  }
  assert(/delete (those rows|the row for)/.test(message), `the refusal has no advice that can be followed: ${message}`);
  await target.deleteBatches(batchOf(date, code));
  const [, cleared] = /"cleared": (\{.*?\})/.exec(message) ?? [];
  if (cleared) job.code = { ...job.code, cleared: JSON.parse(cleared) };
  const [, runId] = /run_id (\S+) in feitian_exports/.exec(message) ?? [];
  if (runId) await target.run(`delete from ${job.id}.feitian_exports where run_id = '${runId}'`);
}
