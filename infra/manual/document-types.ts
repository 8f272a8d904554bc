/** Generates services/fuxi/job-document.d.ts from the schema. Inferred types would lack the comments, and make users compile our source. */
import { z } from 'zod';
import { tableOptionsSchema } from '../../services/datasets/contract.ts';
import { jobSchema, pipeSchema, taskSchema } from '../../services/fuxi/core/document/document-schema.ts';
import { scheduleSchema } from '../../services/fuxi/core/document/run-fields.ts';
import { sortOptionsSchema } from '../../services/fuxi/core/document/sort-options.ts';
import {
  checkListSchema,
  checksSchema,
  dbtSchema,
  forEachSchema,
  inputSchema,
  outputSchema,
} from '../../services/fuxi/core/document/task-fields.ts';

type Schema = z.core.$ZodType;

const HEADER = `// Generated from core/document/document-schema.ts by \`npm run docs\`.

export type JobValue = string | number | boolean | null | JobValue[] | { [key: string]: JobValue };
`;

const { requirements, instances } = taskSchema.shape;
const run = taskSchema.shape.run.unwrap();
const tasks = jobSchema.shape.tasks;
const { source, destination } = pipeSchema.shape;

const INTERFACES: Record<string, Schema> = {
  'JobDocument<Task = JobTask>': jobSchema,
  JobSchedule: scheduleSchema,
  // Released programs rely on `run`. A document with a mirror is a `JobDocument<Partial<JobTask>>`.
  JobTask: z.object({ ...taskSchema.shape, run: run.describe(taskSchema.shape.run.description!) }),
  JobDbt: dbtSchema.options[1],
  JobInput: inputSchema.options[1],
  JobOutput: outputSchema.options[1],
  JobChecks: checksSchema,
  JobCheckList: checkListSchema,
  JobProgram: run,
  JobPipe: pipeSchema,
  JobFileSource: source.options[0],
  JobTableOptions: tableOptionsSchema,
  JobFileDestination: destination.options[0],
  JobAccessPoint: source.options[1],
};

const ALIASES: Record<string, Schema> = {
  JobRequirements: requirements.unwrap(),
  SortOptions: sortOptionsSchema,
  SortKey: sortOptionsSchema.shape.keys.unwrap().element,
};

/** The named types, and those that code checks instead of the schema. */
const KNOWN_TYPES = new Map<Schema, string>([
  ...Object.entries({ ...INTERFACES, ...ALIASES }).map(([name, schema]) => [schema, name] as const),
  [tasks, 'Record<string, Task>'],
  [destination.options[1], 'JobAccessPoint'],
  [forEachSchema.options[1].element, 'JobValue'],
  [instances, "number | 'auto'"],
  [run.shape.operator, "'sort' | 'copy' | (string & {})"],
  [run.shape.options, 'SortOptions | Record<string, unknown>'],
]);

export const documentTypes = (): string =>
  [
    HEADER,
    ...Object.entries(INTERFACES).map(([name, schema]) => `export interface ${name} ${definitionOf(schema)}\n`),
    ...Object.entries(ALIASES).map(([name, schema]) => `export type ${name} = ${definitionOf(schema)};\n`),
  ].join('\n');

const typeOf = (schema: Schema): string => KNOWN_TYPES.get(schema) ?? KNOWN_TYPES.get(schema._zod.parent!) ?? definitionOf(schema);
const literalOf = (value: unknown): string => JSON.stringify(value).replace(/^"([^']*)"$/, "'$1'");

function definitionOf(schema: Schema): string {
  const { def } = (schema as z.core.$ZodTypes)._zod;
  if ('innerType' in def) return typeOf(def.innerType) + (def.type === 'nullable' ? ' | null' : '');
  if (def.type === 'string' || def.type === 'number' || def.type === 'boolean') return def.type;
  if (def.type === 'enum' || def.type === 'literal') return [...schema._zod.values!].map(literalOf).join(' | ');
  if (def.type === 'union') return [...new Set(def.options.map(typeOf))].join(' | ');
  if (def.type === 'array') return `${typeOf(def.element).replace(/.* \| .*/s, '($&)')}[]`;
  if (def.type === 'record') return `Record<string, ${typeOf(def.valueType)}>`;
  if (def.type !== 'object') throw new Error(`a schema of the type ${def.type} needs an entry in KNOWN_TYPES`);
  const fields = Object.entries(def.shape).map(
    ([name, field]) => `${commentOf(field)}${name}${field._zod.optin ? '?' : ''}: ${typeOf(field)}`,
  );
  return fields.join().includes('\n') ? `{\n${fields.join(';\n').replace(/^/gm, '  ')};\n}` : `{ ${fields.join('; ')} }`;
}

function commentOf(field: Schema): string {
  const description = z.globalRegistry.get(field)?.description?.replace('Default:', '@default');
  const text = [description, field instanceof z.ZodDefault && `@default ${literalOf(field.def.defaultValue)}`].filter(Boolean).join(' ');
  return text && `/** ${text} */\n`;
}
