/**
 * Autoscaling rules for `feitian dayu scale`: builds them from options or reads them from a file, and sends them to the Dayu master. A rule's `by` is
 * the metric, such as `cpu`, and `target` its wanted value per instance. `pattern` selects the waiting Pangu files for the metric `files`.
 */
import { describeProblem, schemaProblems } from '../../../services/base/problems.ts';
import { scalingDocumentSchema } from '../../../services/dayu/scaling-contract.ts';
import { withClusterConnection } from '../../connect/cluster.ts';
import { dayuMasterOf } from '../../connect/dayu.ts';
import { print, printJson, UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { readDocument } from '../shared/read-document.ts';
import { describeRules } from './traffic-view.ts';

/** Missing options get the document's defaults. `calm` is the scale-down delay: how long fewer instances must have been enough. */
export interface RuleFlags {
  rule?: string;
  target?: number;
  min?: number;
  max?: number;
  pattern?: string;
  calm?: number;
}

export function rulesDocument(application: string, roles: readonly string[], { rule, calm, ...flags }: RuleFlags): unknown {
  const { target, min, max, pattern } = flags;
  const fields = Object.entries({ by: rule, target, min, max, pattern, calmMs: calm }).filter(([, value]) => value !== undefined);
  return { application, rules: Object.fromEntries(roles.map((role) => [role, rule === 'none' ? null : Object.fromEntries(fields)])) };
}

export async function readRulesDocument(file: string): Promise<unknown> {
  const advice = '; give an application with numbers or --rule, or the file of a document with rules';
  return (await readDocument(file, advice)).document;
}

export async function setRules(document: unknown, options: VerbOptions): Promise<void> {
  const parsed = scalingDocumentSchema.safeParse(document);
  if (!parsed.success) {
    const lines = schemaProblems(parsed.error).map((problem) => `  ${describeProblem(problem)}`);
    throw new UsageError(`these rules cannot be used\n${lines.join('\n')}`);
  }
  const { scaling } = await withClusterConnection(options.dir, (connection) => dayuMasterOf(connection).setScaling(parsed.data));
  if (options.json) printJson(scaling);
  else print(describeRules(parsed.data.application, scaling));
}
