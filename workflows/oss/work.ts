import { patched, proxyActivities } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { codeBlock } from '../../services/base/code-block.ts';
import { SteppedState } from '../../services/base/stepped-state.ts';
import { formatBytes, quantity } from '../../services/base/units.ts';
import {
  OBJECTS_PER_SECOND_MAX,
  type OssWork,
  type OssWorkKind,
  type OssWorkProgress,
  parseOssWork,
} from '../../services/oss/work-contract.ts';
import { invalidDocument } from '../invalid-document.ts';
import { LongWork } from '../long-work.ts';
import { runSteps, STEP_OPTIONS } from '../run-steps.ts';

const { ossStep } = proxyActivities<Activities>(STEP_OPTIONS);

/** Temporal patch id. Runs started with it end the current step early on a pause or a new rate; older runs apply those after the step. */
const STEPS_END_EARLY = 'oss-steps-end-early';

const STEP_SUMMARIES: Readonly<Record<OssWorkKind, string>> = {
  lifecycle: 'remove expired objects',
  compact: 'free space',
  empty: 'remove objects',
  import: 'copy objects',
};

const TITLES: Readonly<Record<OssWorkKind, string>> = {
  lifecycle: 'Removal of expired objects',
  compact: 'Compaction of objects',
  empty: 'Emptying of a bucket',
  import: 'Import of objects',
};

/** Removes objects, old versions and uploads as the lifecycle rules of the buckets say. */
export async function ossLifecycle(document: unknown): Promise<OssWorkProgress> {
  return run('lifecycle', document);
}

/** Frees the space that deleted small objects still take. */
export async function ossCompact(document: unknown): Promise<OssWorkProgress> {
  return run('compact', document);
}

/** Removes all objects of a bucket, with all their versions. */
export async function ossEmpty(document: unknown): Promise<OssWorkProgress> {
  return run('empty', document);
}

/** Copies objects from another S3 service. When started again, it skips objects that are already copied. */
export async function ossImport(document: unknown): Promise<OssWorkProgress> {
  return run('import', document);
}

class OssState extends SteppedState {
  readonly kind: OssWorkKind;

  constructor(kind: OssWorkKind, { objectsPerSecond, carried }: OssWork, nowMs: number) {
    super(objectsPerSecond, carried, nowMs);
    this.kind = kind;
  }

  progress(): OssWorkProgress {
    const { kind, phase, objects, bytes, rate, message, times } = this;
    return { kind, phase, objects, bytes, objectsPerSecond: rate ?? null, message, ...times };
  }
}

async function run(kind: OssWorkKind, document: unknown): Promise<OssWorkProgress> {
  const parsed = parseOssWork(kind, document);
  if (!parsed.ok) throw invalidDocument('InvalidWork', parsed.problems);
  const { carried, ...work } = parsed.work;
  const state = new OssState(kind, { ...work, carried }, Date.now());
  const longWork = new LongWork(state, {
    user: work.user,
    details: () => detailsOf(state.progress(), work),
    unit: 'objects',
    rateMax: OBJECTS_PER_SECOND_MAX,
    endsStepsEarly: () => patched(STEPS_END_EARLY),
  });
  await longWork.main(() =>
    runSteps(longWork, state, {
      summary: STEP_SUMMARIES[kind],
      isContinued: carried !== undefined,
      step: (summary, request) => ossStep.executeWithOptions({ summary }, [{ kind, work, ...request }]),
      nextDocument: () => ({ ...work, objectsPerSecond: state.rate, carried: state.carried }),
    }),
  );
  return state.progress();
}

function detailsOf({ kind, phase, objects, bytes, objectsPerSecond, message }: OssWorkProgress, { bucket, from }: OssWork): string {
  const lines = [`**${TITLES[kind]}**: ${phase}`, ''];
  if (bucket !== undefined) lines.push(`Bucket \`${bucket}\``, '');
  if (from) lines.push(...codeBlock(`from s3://${from.bucket}/${from.prefix}`), '');
  if (message) lines.push(...codeBlock(message), '');
  lines.push(`${quantity(objects, 'object')}, ${formatBytes(bytes)} done`);
  if (objectsPerSecond !== null) lines.push(`at up to ${quantity(objectsPerSecond, 'object')} per second`);
  return lines.join('\n');
}
