import { messageOf } from '../../../services/base/errors.ts';
import { parseDocument } from '../../../services/base/parse-document.ts';
import { hasValues, withWrittenValues } from '../../../services/fuxi/core/document/written-values.ts';
import { UsageError } from '../../terminal/action.ts';
import { readTextInput } from '../../terminal/read-input.ts';

export interface ReadDocument {
  /** Name for error messages. */
  name: string;
  document: unknown;
}

/** Reads a JSON or YAML document from a file, or from standard input for `-`. `advice` is added to the error when the file does not exist. */
export async function readDocument(file: string, advice = ''): Promise<ReadDocument> {
  // The Python package passes a dict on standard input, which its user does not know.
  const name = file === '-' ? 'the document' : file;
  const text = await readTextInput(file).catch((error: Error) => {
    throw new UsageError(`${error.message}${(error.cause as NodeJS.ErrnoException).code === 'ENOENT' ? advice : ''}`);
  });
  try {
    const document = await parseDocument(text);
    if (!hasValues(document)) return { name, document };
    return { name, document: withWrittenValues(document, await parseDocument(text, { keepsLiterals: true })) };
  } catch (error) {
    throw new UsageError(`${name}: ${messageOf(error)}`);
  }
}
