/**
 * Decides whether a rollout's new instances have clearly more errors or latency than the old ones. A needless rollback does harm too, so a verdict
 * needs `REQUESTS_MIN` requests, and the error rate must exceed the old one by the margin `moreShare` and by several standard errors.
 */
import type { InstanceAnswers } from '../answers-contract.ts';

const REQUESTS_MIN = 20;
const ERRORS = { countMin: 5, moreShare: 0.05, standardErrors: 3 };
/** New instances count as slower if their median latency exceeds `times` the old one, `plusMs`. A new process is slow at first, with cold caches. */
const SLOWER = { times: 3, plusMs: 250 };

type Counts = Pick<InstanceAnswers, 'requests' | 'errors' | 'medianMs'>;

export function compareResponses(ofNew: readonly Counts[], ofOld: readonly Counts[]): { isWorse: boolean; text: string } {
  const [now, before] = [combine(ofNew), combine(ofOld)];
  if (now.requests < REQUESTS_MIN) return { isWorse: false, text: `answers not judged: ${now.requests} of ${REQUESTS_MIN} requests came` };
  const isCompared = before.requests >= REQUESTS_MIN;
  const isSlower = isCompared && now.medianMs > SLOWER.times * before.medianMs + SLOWER.plusMs;
  const baselineText = isCompared ? `before: ${describe(before)}` : 'too few requests came before to compare';
  return { isWorse: isSlower || failsMore(now, isCompared ? before : undefined), text: `${describe(now)}; ${baselineText}` };
}

function failsMore(now: Counts, before: Counts | undefined): boolean {
  const excess = now.errors / now.requests - (before ? before.errors / before.requests : 0);
  if (now.errors < ERRORS.countMin || excess <= ERRORS.moreShare) return false;
  if (!before) return true;
  const share = (now.errors + before.errors) / (now.requests + before.requests);
  return excess > ERRORS.standardErrors * Math.sqrt(share * (1 - share) * (1 / now.requests + 1 / before.requests));
}

/** Combines the counts of several instances. The median is the request-weighted median of their medians. */
function combine(all: readonly Counts[]): Counts {
  const requests = all.reduce((sum, each) => sum + each.requests, 0);
  let passed = 0;
  const middle = all.toSorted((a, b) => a.medianMs - b.medianMs).find((each) => (passed += each.requests) >= requests / 2);
  return { requests, errors: all.reduce((sum, each) => sum + each.errors, 0), medianMs: middle?.medianMs ?? 0 };
}

const describe = ({ requests, errors, medianMs }: Counts): string =>
  `${errors} of ${requests} requests got 5xx, median ${Math.round(medianMs)} ms`;
