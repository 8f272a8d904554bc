/** A *model* is a `.sql` file that stands for a task and a table of its name. Models become ordinary tasks before a document is validated. */

import { z } from 'zod';
import type { Problem } from '../../../base/problems.ts';
import type { JsonObject } from '../schedule/job-dates.ts';
import { isOfMirror } from './mirror-task.ts';
import { schemaNameSchema } from './task-fields.ts';

export const modelsSchema = z.union(
  [z.string().min(1), z.strictObject({ directory: z.string().min(1).optional(), schema: schemaNameSchema.optional() })],
  { error: 'must be a directory such as models/, or { "directory", "schema" }' },
);

const MODEL_NAME = /^[A-Za-z0-9][\w-]{0,63}$/;

/** Empty if the field is missing or invalid. */
export function modelsOf(document: unknown): { directory?: string; schema?: string } {
  const given = (document as JsonObject | null | undefined)?.models;
  const models = given === undefined ? undefined : modelsSchema.safeParse(given).data;
  return typeof models === 'string' ? { directory: models } : (models ?? {});
}

/** Adds a task for each model, with the file's path as its query. Only the `schema` of `models` stays. @param paths the files in its directory */
export function withModels(document: JsonObject, paths: readonly string[]): { document: JsonObject; problems: Problem[] } {
  const [{ directory, schema }, { models: _, ...fields }] = [modelsOf(document), document];
  const tasks = new Map<string, unknown>(Object.entries(document.tasks ?? {}));
  const problems: Problem[] = [];
  const refuse = (message: string, path = 'models'): void => void problems.push({ path, message });
  const files = new Map<string, string>();
  for (const path of paths.filter((each) => /\.sql$/i.test(each)).sort()) {
    const name = path.slice(path.lastIndexOf('/') + 1, -'.sql'.length);
    const [other, entry] = [files.get(name.toLowerCase()), tasks.get(name) ?? {}];
    files.set(name.toLowerCase(), path);
    if (!MODEL_NAME.test(name)) refuse(`${path} needs a name of up to 64 letters, digits, "_" or "-"`);
    else if (other) refuse(`${other} and ${path} have the same name; rename one of them`);
    else if (typeof entry !== 'object' || 'run' in entry)
      refuse(`is the model ${path}, so it must be an object without "run"`, `tasks.${name}`);
    else tasks.set(name, modelTask(path, schema ? `${schema}.${name}` : name, entry as JsonObject));
  }
  for (const [name, entry] of files.size > 0 ? tasks : [])
    if (!('run' in Object(entry)) && !isOfMirror(Object(entry)))
      refuse(`has no "run", and there is no model ${name}.sql in ${directory}`, `tasks.${name}`);
  if (files.size === 0) refuse(`there is no .sql file in ${directory}`);
  return { document: { ...fields, ...(schema && { models: { schema } }), tasks: Object.fromEntries(tasks) }, problems };
}

/** An output that names no location, such as `{ key: [id] }`, is the model's own table. A model is always stored, also if it is exported. */
function modelTask(path: string, table: string, { output = [], ...fields }: JsonObject): JsonObject {
  const hasLocation = (each: unknown): boolean =>
    typeof each !== 'object' || ['table', 'path', 'connection'].some((field) => field in Object(each));
  const outputs = [output].flat().map((each) => (hasLocation(each) ? each : { table, ...(each as object) }));
  if (!outputs.some((each) => 'table' in Object(each) && !('connection' in Object(each)))) outputs.unshift({ table });
  return { run: { sql: path }, ...fields, output: outputs.length === 1 ? outputs[0] : outputs };
}
