import type { z } from 'zod';
import { type DatabaseResult, databaseWorkflowId } from '../../../services/rds/work-contract.ts';
import { runChangeWorkflow } from '../shared/run-steps.ts';

const OPTION_NAMES = { database: 'the name', memoryMiB: '--memory', diskBytes: '--disk', keepMs: '--keep', 'extensions.0': '--extension' };

/** Runs a workflow that changes an RDS database, and shows its steps. @returns undefined after Ctrl-C, which does not stop the workflow */
export function runRdsWorkflow<Schema extends z.ZodType<{ database: string }>>(
  dir: string,
  type: string,
  schema: Schema,
  given: z.input<Schema> & { database: string },
): Promise<DatabaseResult | undefined> {
  const { database: name } = given;
  const [workflowId, status] = [databaseWorkflowId(name), `feitian rds status ${name}`];
  return runChangeWorkflow(dir, { type, name, workflowId, schema, given, fields: OPTION_NAMES, status });
}
