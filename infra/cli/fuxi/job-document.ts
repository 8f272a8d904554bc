import { randomBytes } from 'node:crypto';
import { dirname } from 'node:path';
import { describeProblem } from '../../../services/base/problems.ts';
import { parseJob } from '../../../services/fuxi/core/document/document.ts';
import type { Job } from '../../../services/fuxi/core/document/job.ts';
import { isObject } from '../../../services/fuxi/core/document/query-files.ts';
import { commandIdentity } from '../../connect/identity.ts';
import type { ClusterInfo } from '../../directory/cluster-file.ts';
import { teamDirectory } from '../../security/teams.ts';
import { UsageError } from '../../terminal/action.ts';
import { readDocument } from '../shared/read-document.ts';
import { checkQueries } from './check-queries.ts';
import type { JsonObject } from './job-values.ts';
import { packPrograms } from './local-programs.ts';
import type { PackedPrograms } from './packing.ts';

export type DocumentTransform = (document: JsonObject) => JsonObject;

/** Reads a job document from a file, or from standard input for `-`, packs the programs next to it, validates it and links its queries. Errors: UsageError. */
export async function readJobDocument(
  file: string,
  cluster: string,
  transform?: DocumentTransform,
  team?: string,
): Promise<PackedPrograms & { job: Job }> {
  const { name, document } = await readDocument(file);
  const packed = await packPrograms(
    transform && isObject(document) ? transform(document) : document,
    file === '-' ? '.' : dirname(file),
    cluster,
    { home: team && teamDirectory(team), source: file === '-' ? 'stdin' : undefined },
  );
  const parsed = parseJob(packed.document);
  const linked = parsed.ok ? await checkQueries(parsed.job) : parsed;
  if (linked.ok) return { ...packed, job: linked.job };
  const lines = linked.problems.map((problem) => `  ${describeProblem(problem)}`);
  throw new UsageError(`InvalidJob: ${name} has ${lines.length === 1 ? 'a problem' : `${lines.length} problems`}\n${lines.join('\n')}`);
}

/** `<name>-<short id>`: readable, and random enough to be unique. */
export function newJobId(document: unknown): string {
  const { name } = document as { name: string };
  return `${name}-${randomBytes(3).toString('hex')}`;
}

/** Returns the document with a signed statement of who submits it, valid only for this workflow id. */
export async function signJob(document: unknown, workflowId: string, cluster: ClusterInfo): Promise<unknown> {
  const identity = await commandIdentity(cluster);
  if (!identity) throw new UsageError('there is no key to sign the job with: set FEITIAN_IDENTITY to a key file with a token');
  const { signedJob } = await import('../../../services/fuxi/sign-job.ts');
  return signedJob(identity, document as object, { cluster: cluster.name, workflowId });
}
