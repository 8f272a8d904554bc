import { readdir } from 'node:fs/promises';
import { fileBytes } from '../../../base/measure-disk.ts';
import type { ServiceHandlers } from '../../../kuafu/contract.ts';
import type { dayuAgentService } from '../../agent-contract.ts';
import type { Agent } from '../agent.ts';
import { readMasked } from '../log-file.ts';
import { logMask } from '../log-secrets.ts';
import { applicationPaths } from '../paths.ts';

/** Lists the instances that have a log on this node. Logs stay when a service is stopped or removed. */
export function createLogs(servicesDirectory: string): ServiceHandlers<typeof dayuAgentService>['logs'] {
  return async ({ application }) => {
    const files = await readdir(applicationPaths(servicesDirectory, application).logs).catch(() => []);
    return { instances: files.filter((file) => file.endsWith('.log')).map((file) => file.slice(0, -'.log'.length)) };
  };
}

/** An instance's log since its last rotation; empty for an unknown instance. `marks` say when, and by which release, its parts were written. */
export function createLog(servicesDirectory: string, agent: Pick<Agent, 'marksOf'>): ServiceHandlers<typeof dayuAgentService>['log'] {
  return async ({ application, role, offset, length, withMarks }) => {
    const paths = applicationPaths(servicesDirectory, application);
    // `role` names the instance. Encode it, so that it cannot be a path.
    const file = paths.log(encodeURIComponent(role));
    const [totalBytes, attachment] = [await fileBytes(file), await readMasked(file, offset, length, await logMask(paths, application))];
    if (!withMarks) return { body: { totalBytes }, attachment };
    const marks = (await agent.marksOf(application, encodeURIComponent(role))).filter(
      ({ end }, i, all) => end > offset && (all[i - 1]?.end ?? 0) < offset + attachment.length,
    );
    return { body: { totalBytes, marks }, attachment };
  };
}
