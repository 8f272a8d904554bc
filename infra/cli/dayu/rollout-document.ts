/** Builds and validates a rollout document, the input of the rollout workflow, from command-line options or from a file. */
import { randomBytes } from 'node:crypto';
import { describeProblem } from '../../../services/base/problems.ts';
import { type RolloutDocument, rolloutWorkflowId } from '../../../services/dayu/contract.ts';
import { parseRollout } from '../../../services/dayu/core/rollout.ts';
import { UsageError } from '../../terminal/action.ts';
import { readDocument } from '../shared/read-document.ts';

/** Options of `feitian dayu deploy`. Missing options get the defaults of the rollout document. */
export interface RolloutFlags {
  nodes?: string[];
  racks?: string[];
  canary?: number;
  waveSize?: number | string;
  maxUnavailable?: number | string;
  bake?: number;
  healthyWithin?: number;
  health?: string;
  traffic?: string[];
  approval?: boolean;
  onFailure?: string;
  user?: string;
}

export function rolloutDocument(application: string, version: string, { user, ...flags }: RolloutFlags): RolloutDocument {
  return checked({ application, version, ...(user === undefined ? {} : { user }), ...fieldsOf(flags) }, 'this rollout');
}

/** The fields of the document that these options set. `gate` is the health check that each wave must pass. */
function fieldsOf(flags: RolloutFlags): object {
  const { nodes, racks, bake, healthyWithin, health, canary, waveSize, maxUnavailable, traffic, approval, onFailure } = flags;
  const given = <T extends object>(fields: T): Partial<T> =>
    Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as Partial<T>;
  const gate = given({ bakeMs: bake, healthyWithinMs: healthyWithin, health });
  const targets = given({ nodes, racks });
  return {
    ...given({ canary, waveSize, maxUnavailable, traffic, approval, onFailure }),
    ...(Object.keys(targets).length > 0 ? { targets } : {}),
    ...(Object.keys(gate).length > 0 ? { gate } : {}),
  };
}

/** Reads and validates a rollout document from a file, or from standard input for `-`. If it names no user, the option `--user` applies. */
export async function readRolloutDocument(file: string, { user, ...flags }: RolloutFlags): Promise<RolloutDocument> {
  const fields = Object.keys(fieldsOf(flags));
  if (fields.length > 0) throw new UsageError(`${file} is a document, so these options have no effect; set there: ${fields.join(', ')}`);
  const { name, document } = await readDocument(file, '; give an application and a version, or the file of a rollout document');
  return { ...(user === undefined ? {} : { user }), ...checked(document, name) };
}

function checked(document: unknown, name: string): RolloutDocument {
  const parsed = parseRollout(document);
  if (parsed.ok) return document as RolloutDocument;
  const lines = parsed.problems.map((problem) => `  ${describeProblem(problem)}`);
  throw new UsageError(`InvalidRollout: ${name} has ${lines.length === 1 ? 'a problem' : `${lines.length} problems`}\n${lines.join('\n')}`);
}

export function newRolloutId(application: string): string {
  return rolloutWorkflowId(application, randomBytes(3).toString('hex'));
}
