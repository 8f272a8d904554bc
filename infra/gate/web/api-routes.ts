/** Translates a request of Temporal's HTTP API to a gRPC call, by the `google.api.http` options in Temporal's protos. */
import proto from '@temporalio/proto';
import type { Field, Method, Root, Type } from 'protobufjs';
import protojson from 'protobufjs/ext/protojson.js';
import { messageOf } from '../../../services/base/errors.ts';
import { STATUS } from '../../errors.ts';
import { GateError } from '../../temporal/gate-contract.ts';
import { fieldOf, withFullEnumNames } from './json-names.ts';

export interface ApiCall {
  method: string;
  message: object;
  toJson(response: object): unknown;
}

const VERBS = ['get', 'post', 'delete'] as const;
type HttpRule = Partial<Record<(typeof VERBS)[number], string>> & { additional_bindings?: HttpRule | HttpRule[] };
type JsonObject = Record<string, unknown>;

interface Route {
  method: Method;
  /** Matches `VERB /path`, with one group for each of `fields`. */
  pattern: RegExp;
  fields: string[];
}

const VARIABLE = /\{(.+?)\}/g;

function routesOf(method: Method): Route[] {
  const rules: HttpRule[] = method.parsedOptions?.flatMap((option: JsonObject) => option['(google.api.http)'] ?? []) ?? [];
  return rules
    .flatMap((rule) => [rule, rule.additional_bindings ?? []].flat())
    .flatMap((rule) => VERBS.filter((verb) => rule[verb]?.startsWith('/api/')).map((verb) => `${verb.toUpperCase()} ${rule[verb]}`))
    .map((template) => ({
      method,
      pattern: new RegExp(`^${template.replaceAll(VARIABLE, '([^/]+)')}$`),
      fields: [...template.matchAll(VARIABLE)].map(([, field]) => field!),
    }));
}

const ROUTES: readonly Route[] = ['workflowservice.v1.WorkflowService', 'operatorservice.v1.OperatorService']
  .flatMap((name) => (proto as unknown as Root).lookupService(`temporal.api.${name}`).methodsArray)
  .flatMap(routesOf);

/** Errors: NotFound, InvalidArgument. */
export function parseApiCall(verb: string, { pathname, searchParams }: URL, body: string): ApiCall {
  const line = `${verb} ${pathname}`;
  const route = ROUTES.find(({ pattern }) => pattern.test(line));
  if (!route) throw new GateError(STATUS.NotFound, `The gate does not serve ${line}.`);
  const { name, resolvedRequestType, resolvedResponseType } = route.method.resolve() as Method;
  const type = resolvedRequestType!;
  try {
    // As in Temporal's UI server, a POST ignores its query, and the path overrides other values.
    const fields: JsonObject = verb === 'POST' ? JSON.parse(body || '{}') : {};
    if (verb !== 'POST') for (const [path, text] of searchParams) setField(type, fields, path.split('.'), text);
    const segments = route.pattern.exec(line)!.slice(1);
    for (const [i, path] of route.fields.entries()) setField(type, fields, path.split('.'), decodeURIComponent(segments[i]!));
    return {
      method: name,
      message: protojson.fromJson(type, withFullEnumNames(type, fields)),
      toJson: (response) => protojson.toJson(resolvedResponseType!, response),
    };
  } catch (error) {
    throw new GateError(STATUS.InvalidArgument, `The request for ${name} is invalid: ${messageOf(error)}`);
  }
}

/** Sets a nested field. Its names may be in snake case. Unknown names are ignored, because the UI sends some. */
function setField(type: Type, target: JsonObject, [first = '', ...rest]: readonly string[], text: string): void {
  const field = fieldOf(type, first);
  if (!field) return;
  const { name } = field;
  const given = target[name] ?? target[first];
  delete target[first];
  if (rest.length === 0) {
    const value = jsonValueOf(field, text);
    target[name] = field.repeated ? [given ?? [], value].flat() : value;
    return;
  }
  if (!field.resolvedType || !('fields' in field.resolvedType)) throw new Error(`${name} has no fields`);
  target[name] = given ?? {};
  setField(field.resolvedType, target[name] as JsonObject, rest, text);
}

/** ProtoJSON takes strings for everything but booleans and the numbers of enums. */
function jsonValueOf({ type, resolvedType }: Field, text: string): unknown {
  if (type === 'bool' && /^(true|false)$/.test(text)) return text === 'true';
  return resolvedType && 'values' in resolvedType && /^\d+$/.test(text) ? Number(text) : text;
}
