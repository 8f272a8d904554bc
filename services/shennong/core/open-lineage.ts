/** The events of a job's run in the format of OpenLineage 2-0-2. They go through the same outbox as notifications. */
import type { JobRecord, RunDatasets } from '../jobs-contract.ts';

export const OPEN_LINEAGE_PREFIX = 'openlineage:';

/** The events are sent in this order, each in a request of its own. */
export interface EventsMessage {
  events: object[];
}

const PRODUCER = 'urn:feitian:fuxi';
const SCHEMA = 'https://openlineage.io/spec/2-0-2/OpenLineage.json#/$defs';
const ERROR_FACET = 'https://openlineage.io/spec/facets/1-0-1/ErrorMessageRunFacet.json#/$defs/ErrorMessageRunFacet';
const END_TYPES = { done: 'COMPLETE', failed: 'FAIL', cancelled: 'ABORT' } as const;

/** Undefined if the job has not ended, or is an internal one, such as that of an SQL statement. */
export function runEvents(record: JobRecord, { inputs, outputs }: RunDatasets, cluster: string): EventsMessage | undefined {
  const { runId, name, quotaGroup, outcome, reason, atMs, startedAtMs = atMs, isStep } = record;
  if (outcome === 'late' || (isStep && outputs.length === 0)) return undefined;
  const event = (eventType: string, timeMs: number, facets: object): object => ({
    ...baseEvent('RunEvent', timeMs),
    eventType,
    run: { runId, facets },
    job: jobOf(cluster, quotaGroup, name),
    inputs: inputs.map((location) => datasetOf(location, cluster)),
    outputs: outputs.map((location) => datasetOf(location, cluster)),
  });
  const errorMessage = { _producer: PRODUCER, _schemaURL: ERROR_FACET, message: reason, programmingLanguage: 'unknown' };
  return { events: [event('START', startedAtMs, {}), event(END_TYPES[outcome], atMs, outcome === 'failed' ? { errorMessage } : {})] };
}

/** An event that declares a job without a run. */
export const testEvents = (nowMs: number): EventsMessage => ({
  events: [{ ...baseEvent('JobEvent', nowMs), job: { namespace: 'feitian', name: 'test-message' }, inputs: [], outputs: [] }],
});

const baseEvent = (kind: string, timeMs: number): object => ({
  eventTime: new Date(timeMs).toISOString(),
  producer: PRODUCER,
  schemaURL: `${SCHEMA}/${kind}`,
});

const jobOf = (cluster: string, group: string, name: string): object => ({ namespace: `feitian://${cluster}/${group}`, name });

function datasetOf(location: string, cluster: string): { namespace: string; name: string } {
  const [, bucket, key] = /^(oss:\/\/[^/]+)\/?(.*)$/s.exec(location) ?? [];
  if (bucket) return { namespace: bucket, name: key || '/' };
  if (location.startsWith('file:')) return { namespace: 'file', name: location.slice('file://'.length) || '/' };
  return { namespace: `${location.startsWith('/') ? 'pangu' : 'odps'}://${cluster}`, name: location };
}
