/** Asks the TypeScript compiler for the types in public-workflows.ts, and writes them as JSON Schemas. The other generators read only those. */

import { fileURLToPath } from 'node:url';
import { API, type Checker, SymbolFlags, type Type, TypeFlags, type Symbol as TypeSymbol } from 'typescript/unstable/sync';
import type { z } from 'zod';
import { sourceSchema } from '../../services/fuxi/source-contract.ts';

/** The part of JSON Schema that the types need. `{}` is any value. */
export interface Schema {
  $ref?: string;
  description?: string;
  type?: 'string' | 'number' | 'boolean' | 'null' | 'array' | 'object';
  enum?: unknown[];
  anyOf?: Schema[];
  /** Only for a type that extends one of `SHARED_BASES`. */
  allOf?: Schema[];
  items?: Schema | false;
  prefixItems?: Schema[];
  minItems?: number;
  title?: string;
  properties?: Record<string, Schema>;
  required?: string[];
  additionalProperties?: Schema;
  /** Only for an input. */
  unevaluatedProperties?: false;
}

export interface WorkflowSchemas {
  description: string;
  input: Schema;
  result: Schema;
  /** The answer of each query. */
  queries: Record<string, Schema>;
  /** The list of arguments of each update. */
  updates: Record<string, Schema>;
}

export interface WorkflowTypes {
  workflows: Record<string, WorkflowSchemas>;
  $defs: Record<string, Schema>;
}

/** It has a schema and types of its own, which are generated from its Zod schema. */
export const JOB_DOCUMENT = 'AnyJobDocument';
/** A type that extends one of these refers to it. Any other repeats the fields of its base. */
const SHARED_BASES = [JOB_DOCUMENT, 'CheckedRecord'];
/** The types whose fields are described in a Zod schema, which the compiler does not see. */
const DESCRIBED_FIELDS: Record<string, Record<string, z.ZodType>> = { GitSource: sourceSchema.shape, ArchiveSource: sourceSchema.shape };
/** A union with all of these is taken for the recursive type of any JSON value. */
const ANY_VALUE = [TypeFlags.String, TypeFlags.Number, TypeFlags.Null, TypeFlags.Object];

const CONFIG = fileURLToPath(new URL('tsconfig.json', import.meta.url));
const SOURCE = fileURLToPath(new URL('public-workflows.ts', import.meta.url));

export const refTo = (name: string): Schema => ({ $ref: `#/$defs/${name}` });
export const nameOfRef = (ref: string): string => ref.slice('#/$defs/'.length);

export function readWorkflowTypes(): WorkflowTypes {
  const api = new API();
  try {
    const project = api.updateSnapshot({ openProject: CONFIG }).getProject(CONFIG);
    const file = project?.program.getSourceFile(SOURCE);
    const module = file && project?.checker.getSymbolAtLocation(file);
    const all = module && project?.checker.getMemberInModuleExports(module, 'PublicWorkflows');
    if (!project || !all) throw new Error(`the compiler finds no PublicWorkflows in ${SOURCE}`);
    return new SchemaWriter(project.checker).writeAll(project.checker.getDeclaredTypeOfSymbol(all));
  } finally {
    api.close();
  }
}

class SchemaWriter {
  readonly #checker: Checker;
  readonly #defs: Record<string, Schema> = {};
  /** The names in `#defs`, by the id of their type. */
  readonly #names = new Map<number, string>();

  constructor(checker: Checker) {
    this.#checker = checker;
  }

  writeAll(all: Type): WorkflowTypes {
    const entries = this.#checker.getPropertiesOfType(all).map((symbol) => [symbol.name, this.#writeWorkflow(symbol)]);
    return { workflows: Object.fromEntries(entries), $defs: this.#defs };
  }

  #writeWorkflow(symbol: TypeSymbol): WorkflowSchemas {
    const partOf = (name: string): Type => this.#typeOf(this.#checker.getPropertyOfType(this.#typeOf(symbol), name));
    const messagesOf = (name: string): Record<string, Schema> =>
      Object.fromEntries(this.#checker.getPropertiesOfType(partOf(name)).map((each) => [each.name, this.#write(this.#typeOf(each))]));
    const prefix = symbol.name.charAt(0).toUpperCase() + symbol.name.slice(1);
    return {
      description: this.#commentOf(symbol),
      input: this.#defineInput(`${prefix}Input`, partOf('input')),
      result: this.#write(partOf('result')),
      queries: messagesOf('queries'),
      updates: messagesOf('updates'),
    };
  }

  /** A type with a name of its own becomes a definition, unless another has taken that name. */
  #write(type: Type): Schema {
    const name = declaredNameOf(type);
    if (name === JOB_DOCUMENT) return refTo(name);
    const isFree = name !== undefined && (this.#names.has(type.id) || !Object.hasOwn(this.#defs, name));
    return isFree ? this.#define(name, type) : this.#writeStructure(type);
  }

  /** Each input has the name of its workflow, also if it is the same as that of another. */
  #defineInput(name: string, type: Type): Schema {
    if (declaredNameOf(type) === JOB_DOCUMENT) return refTo(JOB_DOCUMENT);
    const first = this.#define(name, type);
    this.#defs[name] ??= first;
    return refTo(name);
  }

  #define(wanted: string, type: Type): Schema {
    const known = this.#names.get(type.id);
    if (known) return refTo(known);
    this.#names.set(type.id, wanted);
    // The entry comes first, so that a type can refer to itself.
    const definition: Schema = {};
    this.#defs[wanted] = definition;
    Object.assign(definition, this.#writeStructure(type));
    return refTo(wanted);
  }

  #writeStructure(type: Type): Schema {
    const { flags } = type;
    if (type.isErrorType()) throw new Error('a public type has an error; run: npm run check');
    if (flags & (TypeFlags.Any | TypeFlags.Unknown)) return {};
    if (flags & (TypeFlags.Null | TypeFlags.Void | TypeFlags.Undefined)) return { type: 'null' };
    if (type.isLiteralType()) return { enum: [type.value] };
    if (flags & TypeFlags.StringLike) return { type: 'string' };
    if (flags & TypeFlags.Number) return { type: 'number' };
    if (flags & TypeFlags.NonPrimitive) return { type: 'object' };
    if (type.isUnionType()) return this.#writeUnion(type.getTypes());
    if (type.isTypeReference() && this.#checker.isTupleType(type)) return this.#writeTuple(type);
    if (type.isTypeReference() && this.#checker.isArrayType(type))
      return { type: 'array', items: this.#checker.getTypeArguments(type).map((item) => this.#write(item))[0] };
    if (type.isObjectType() || type.isIntersectionType()) return this.#writeObject(type);
    throw new Error(`${this.#checker.typeToString(type)} is no type of JSON`);
  }

  /** JSON has no `undefined`: such a field is absent. */
  #writeUnion(types: readonly Type[]): Schema {
    if (ANY_VALUE.every((wanted) => types.some(({ flags }) => flags & wanted))) return {};
    const members = types.filter(({ flags }) => !(flags & TypeFlags.Undefined)).map((each) => this.#write(each));
    const values = members.flatMap((each) => each.enum ?? []);
    const isBoolean = values.includes(true) && values.includes(false);
    const listed = isBoolean ? values.filter((value) => typeof value !== 'boolean') : values;
    const anyOf: Schema[] = [
      ...(listed.length > 0 ? [{ enum: listed }] : []),
      ...(isBoolean ? [{ type: 'boolean' as const }] : []),
      ...members.filter((each) => !each.enum && each.type !== 'null'),
      ...members.filter((each) => each.type === 'null'),
    ];
    return anyOf.length > 1 ? { anyOf } : (anyOf[0] ?? { type: 'null' });
  }

  #writeTuple(type: Parameters<Checker['getTypeArguments']>[0]): Schema {
    const labels = [...this.#checker.typeToString(type).matchAll(/(\w+)(\??): /g)];
    const prefixItems = this.#checker.getTypeArguments(type).map((each, i) => ({ title: labels[i]?.[1], ...this.#write(each) }));
    const minItems = prefixItems.length - labels.filter(([, , mark]) => mark === '?').length;
    return { type: 'array', ...(prefixItems.length > 0 && { prefixItems, minItems }), items: false };
  }

  #writeObject(type: Type): Schema {
    const properties: Record<string, Schema> = {};
    const required: string[] = [];
    const base = type.getBaseTypes()?.find((each) => SHARED_BASES.includes(declaredNameOf(each) ?? ''));
    const own = this.#checker.getPropertiesOfType(type).filter(({ name }) => !base || !this.#checker.getPropertyOfType(base, name));
    const described = DESCRIBED_FIELDS[declaredNameOf(type) ?? ''];
    for (const symbol of own) {
      const field = this.#typeOf(symbol);
      const description = described?.[symbol.name]?.description ?? this.#commentOf(symbol);
      properties[symbol.name] = { ...this.#write(field), ...(description && { description }) };
      const mayBeUndefined = field.isUnionType() && field.getTypes().some(({ flags }) => flags & TypeFlags.Undefined);
      if (!(symbol.flags & SymbolFlags.Optional) && !mayBeUndefined) required.push(symbol.name);
    }
    const [index] = this.#checker.getIndexInfosOfType(type);
    return {
      type: 'object',
      ...(base && { allOf: [this.#write(base)] }),
      ...(Object.keys(properties).length > 0 && { properties }),
      ...(required.length > 0 && { required }),
      ...(index && { additionalProperties: this.#write(index.valueType) }),
    };
  }

  #typeOf(symbol: TypeSymbol | undefined): Type {
    const type = symbol && this.#checker.getTypeOfSymbol(symbol);
    if (!type) throw new Error(`${symbol?.name ?? 'a part of a workflow'} has no type`);
    return type;
  }

  #commentOf(symbol: TypeSymbol): string {
    const defaults = symbol.getJsDocTags(this.#checker).flatMap(({ name, text }) => (name === 'default' ? `Default: ${text}` : []));
    return [symbol.getDocumentationComment(this.#checker), ...defaults].join(' ').replace(/\s+/g, ' ').trim();
  }
}

/** The name of an interface, or of an alias of an object, unless it is generic. */
function declaredNameOf(type: Type): string | undefined {
  const alias = type.getAliasSymbol();
  if (alias) return type.isObjectType() && type.getAliasTypeArguments().length === 0 ? alias.name : undefined;
  return type.isClassOrInterface() ? type.getSymbol()?.name : undefined;
}
