/** Puts the text of each `.sql` file that a document names as a query in place of its path. */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { decodeText } from '../../../../services/base/decode-text.ts';
import { messageOf } from '../../../../services/base/errors.ts';
import { isQueryFile, mapQueries } from '../../../../services/fuxi/core/document/query-files.ts';
import { UsageError } from '../../../terminal/action.ts';
import { statFile } from '../matching-files.ts';
import { adviceForMissing, assertInside, type Project } from './find-project.ts';

/** The document's own `files` take precedence. Errors: UsageError. */
export function readQueryFiles(document: unknown, project: Project, inlineFiles: object): unknown {
  return mapQueries(document, (query, at) => {
    if (!/\.sql$/i.test(query) || Object.hasOwn(inlineFiles, query)) return query;
    const file = resolve(project.directory, query);
    // A path can have spaces.
    if (!isQueryFile(query) && !statFile(file)) return query;
    assertInside(project, query, at);
    if (!statFile(file))
      throw new UsageError([`${at}: there is no file ${file}`, adviceForMissing(project, query)].filter(Boolean).join('. '));
    try {
      return decodeText(readFileSync(file)).replaceAll('\r\n', '\n');
    } catch (error) {
      throw new UsageError(`${at}: ${file}: ${messageOf(error)}`);
    }
  });
}
