/** The operator `probe` tries a connection. With the option `mirror`, it also lists what such a mirror would copy. */

import { z } from 'zod';
import type { ReportProblem } from '../../../base/problems.ts';
import { connectionName, type ProbeProgram } from '../../connections-contract.ts';
import { columnPatternProblem, patternProblem } from '../../mirror-contract.ts';

const columnPattern = z.string().refine((pattern) => !columnPatternProblem(pattern));

const choiceSchema = z.strictObject({
  tables: z.array(z.string().refine((pattern) => !patternProblem(pattern, 2, ''))),
  except: z.array(z.string().refine((pattern) => !patternProblem(pattern, 3, ''))),
  types: z.record(columnPattern, z.string().regex(/^[A-Z ]+(\(\d+,\d+\))?(\[\])?$/)).optional(),
  invalid: z.array(columnPattern).optional(),
});

export function parseProbe(options: Record<string, unknown> | undefined, at: string, refuse: ReportProblem): ProbeProgram {
  const { data: connection } = connectionName.safeParse(options?.connection);
  if (connection === undefined) refuse(`${at}.connection`, 'must be the name of a connection');
  const { data: mirror, error } = choiceSchema.optional().safeParse(options?.mirror);
  if (error) refuse(`${at}.mirror`, 'must be as "feitian plan" writes it');
  return { kind: 'probe', connection: connection ?? '', ...(mirror && { mirror }) };
}
