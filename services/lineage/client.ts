import type { KuafuClient, ServiceClient } from '../kuafu/contract.ts';
import { SHENNONG_SERVICE } from '../shennong/contract.ts';
import { lineageService } from './contract.ts';

export { hashFileList, packFileList, partitionVersion, tableVersionList } from './versions.ts';

export type LineageClient = ServiceClient<typeof lineageService>;

export type LineageReader = Pick<LineageClient, 'recordsOfJob' | 'readersOf' | 'liveOutputs' | 'stepsOfRun'>;

export const lineageClient = (kuafu: KuafuClient, cluster: string): LineageClient =>
  kuafu.service(lineageService, `nuwa://${cluster}/${SHENNONG_SERVICE}/`);

/** What a run has read and published, for a role with the database. It imports lazily, so that the command does not load Drizzle. */
export const runDatasets: typeof import('./run-datasets.ts').runDatasets = async (...args) =>
  (await import('./run-datasets.ts')).runDatasets(...args);
export { definitionVersionList } from './versions.ts';
