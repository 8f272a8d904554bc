/** Numbers as people write them, and job documents that have them. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { readDocument } from '../../infra/cli/shared/read-document.ts';
import type { InstanceValues } from '../../services/fuxi/contract.ts';
import { parseJob } from '../../services/fuxi/core/document/document.ts';
import { valuesOf } from '../../services/fuxi/core/document/for-each.ts';

/** JSON, YAML, Python and SQL all read these. */
export const numberText = fc.oneof(
  fc.constantFrom('1.0', '3.10', '1e-3', '-0.0', '0.00000001', '9007199254740993', '12345678901234567000'),
  fc.stringMatching(/^-?[1-9]\d{0,24}$/),
  fc.stringMatching(/^-?(0|[1-9]\d{0,3})\.\d{1,20}0{0,2}$/),
  fc.stringMatching(/^-?[1-9](\.\d{1,3})?[eE][-+]?\d{1,2}$/),
);

/** The document that `job submit` sends for a file with this text. */
export async function documentOf(text: string): Promise<unknown> {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-test-document-'));
  try {
    await writeFile(join(directory, 'job'), text);
    return (await readDocument(join(directory, 'job'))).document;
  } finally {
    await rm(directory, { recursive: true });
  }
}

export const yamlJob = (forEach: string, fields = ''): string =>
  `name: sweep\n${fields}\ntasks:\n  fit:\n    run: { command: [echo] }\n    forEach: ${forEach}\n`;

/** The values of the instances of the task `fit`. Throws the problems of an invalid document. */
export function instanceValuesOf(document: unknown): InstanceValues[] {
  const parsed = parseJob(document);
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  return valuesOf(parsed.job.tasks.fit!.forEach as Parameters<typeof valuesOf>[0]);
}
