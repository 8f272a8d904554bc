import { type Versions, versionsByKey } from '../fuxi/record-contract.ts';
import type { KuafuClient, ServiceClient } from '../kuafu/contract.ts';
import { SHENNONG_SERVICE } from '../shennong/contract.ts';
import { type LineageRecord, lineageService } from './contract.ts';

export { definitionVersionList, hashFileList, packFileList, partitionVersion, tableVersionList } from './versions.ts';

export type LineageClient = ServiceClient<typeof lineageService>;

export type LineageReader = Pick<LineageClient, 'recordsOfJob' | 'readersOf' | 'liveOutputs' | 'stepsOfRun'>;

export const lineageClient = (kuafu: KuafuClient, cluster: string): LineageClient =>
  kuafu.service(lineageService, `nuwa://${cluster}/${SHENNONG_SERVICE}/`);

/** What a run has read and published, for a role with the database. It imports lazily, so that the command does not load Drizzle. */
export const runDatasets: typeof import('./run-datasets.ts').runDatasets = async (...args) =>
  (await import('./run-datasets.ts')).runDatasets(...args);

/** Parses the `programs` of a reply. */
export const recordedPrograms = ({ programs }: LineageRecord): [task: string, versions: Versions][] =>
  Object.entries(programs).map(([task, versions]) => [task, versionsByKey(versions)]);
