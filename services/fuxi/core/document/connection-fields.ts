import { outsidePath } from '../../../datasets/core/outside-path.ts';
import type { TaskSpec, UsableDocument } from './document-schema.ts';

/** Parses the inputs and outputs that name a connection. */
type Input = NonNullable<TaskSpec['input']>;

/** An input from a bucket is like any other files, once its path names the connection. */
export function withOutsidePath({ quotaGroup: group }: UsableDocument, input: Input): Input {
  if (typeof input === 'string' || input.connection === undefined) return input;
  const { connection, ...fields } = input;
  const field = input.files === undefined ? 'path' : 'files';
  const key = input[field]?.replace(/^\//, '');
  return key === undefined ? input : { ...fields, [field]: outsidePath({ group, connection, key }) };
}
