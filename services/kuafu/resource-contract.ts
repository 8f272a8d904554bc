import { escapeSegment } from '../base/escape-segment.ts';
import { KuafuError } from './contract.ts';

/**
 * Builds the name of a resource that permissions refer to, such as `fuxi://local/runs/4711`, for a method's `access` rule. Segments come from the
 * request. An invalid one is refused, because after a repair the checked resource could differ from the used one. Special characters are escaped.
 */
export function resourceOf(scheme: string, cluster: string, ...segments: readonly string[]): string {
  for (const segment of segments) {
    const problem = segmentProblem(segment);
    if (problem !== undefined) throw new KuafuError('InvalidRequest', `"${segment.slice(0, 100)}" ${problem}`);
  }
  return `${scheme}://${cluster}/${segments.map(escapeSegment).join('/')}`;
}

/** An `access.on` function for operations on a service as a whole: `rootResourceOf('fuxi')` yields `fuxi://<cluster>/`. */
export const rootResourceOf =
  (scheme: string) =>
  (_request: unknown, cluster: string): string =>
    `${scheme}://${cluster}/`;

function segmentProblem(segment: string): string | undefined {
  if (segment === '' || segment === '.' || segment === '..') return 'is no name';
  if (segment.includes('/') || segment.includes('\0')) return 'is no name: it holds a / or NUL';
  // Half of a surrogate pair has no UTF-8 encoding, so two such names would be identical when sent.
  return /\p{Surrogate}/u.test(segment) ? 'is not well-formed Unicode' : undefined;
}
