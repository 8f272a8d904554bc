/**
 * The header `traceparent` of W3C Trace Context (https://www.w3.org/TR/trace-context/): `00-<trace id>-<span id>-<flags>`, lower-case hexadecimal of 32, 16
 * and 2 digits. Each workflow run has one trace, whose id is the run id without dashes. So all log lines of a run can be found in every process by its run
 * id, without enabling tracing beforehand.
 */

import { fnv1a } from './text-hash.ts';

const PATTERN = /^00-([0-9a-f]{32})-([0-9a-f]{16})-[0-9a-f]{2}$/;

/** The trace id; undefined if the text is not a valid traceparent. Ids of only zeros are not valid. */
export function traceIdOf(traceparent: string | undefined): string | undefined {
  const [, trace, span] = PATTERN.exec(traceparent ?? '') ?? [];
  return trace === undefined || /^0+$/.test(trace) || /^0+$/.test(span!) ? undefined : trace;
}

/** The root span of a run's trace. `runId`: a UUID. */
export function traceOfRun(runId: string): string | undefined {
  const hex = runId.replaceAll('-', '').toLowerCase();
  const traceparent = `00-${hex}-${hex.slice(0, 16)}-01`;
  return traceIdOf(traceparent) === undefined ? undefined : traceparent;
}

/** A child span, identified by `part`. The result is deterministic, because workflows are replayed from their histories. */
export function childTrace(traceparent: string, part: string): string {
  const trace = traceIdOf(traceparent);
  if (trace === undefined) return traceparent;
  return `00-${trace}-${fnv1a(`${traceparent}/${part}`, 0x811c9dc5)}${fnv1a(`${part}/${traceparent}`, 0x9747b28c)}-01`;
}
