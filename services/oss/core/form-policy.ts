import { S3Error } from './s3-error.ts';

/** The policy of a browser POST upload: until when, and with which field values, its signature may be used. */
export interface FormPolicy {
  readonly expiresAtMs: number;
  readonly conditions: readonly FormCondition[];
}

type FormCondition =
  /** `text`: the condition as shown in error messages. */
  | { readonly kind: 'eq' | 'starts-with'; readonly field: string; readonly value: string; readonly text: string }
  | { readonly kind: 'size'; readonly min: number; readonly max: number };

export interface SizeRange {
  readonly min: number;
  readonly max: number;
}

/** Checks a form against its policy. `fields` has lowercase names. Errors: AccessDenied. @returns the sizes that the file may have */
export function checkForm(policy: FormPolicy, fields: ReadonlyMap<string, string>, bucket: string, nowMs: number): SizeRange {
  if (policy.expiresAtMs < nowMs) throw policyExpired();
  const covered = new Set(policy.conditions.map((condition) => (condition.kind === 'size' ? '' : condition.field)));
  for (const field of [...fields.keys(), 'bucket'])
    if (!covered.has(field) && !EXEMPT_FIELDS.test(field)) throw refused(`Extra input fields: ${field}`);
  let range: SizeRange = { min: 0, max: Number.POSITIVE_INFINITY };
  for (const condition of policy.conditions)
    if (condition.kind === 'size') range = { min: Math.max(range.min, condition.min), max: Math.min(range.max, condition.max) };
    else if (!matches(condition, condition.field === 'bucket' ? bucket : fields.get(condition.field)))
      throw refused(`Policy Condition failed: ${condition.text}`);
  return range;
}

const EXEMPT_FIELDS = /^(file|policy|x-amz-signature|x-ignore-.*)$/;

function matches({ kind, field, value }: Exclude<FormCondition, { kind: 'size' }>, given: string | undefined): boolean {
  if (given === undefined) return false;
  if (kind === 'eq') return given === value;
  // Content-Type may be a comma-separated list.
  const all = field === 'content-type' ? given.split(',') : [given];
  return all.every((each) => each.trimStart().startsWith(value));
}

const refused = (reason: string): S3Error => new S3Error('AccessDenied', `Invalid according to Policy: ${reason}`);
export const policyExpired = (): S3Error => refused('Policy expired.');

/** `text`: JSON in base64. Errors: InvalidPolicyDocument. */
export function parseFormPolicy(text: string): FormPolicy {
  if (text.trim() === '') throw invalid("Expecting '{' but found End-of-Input");
  if (!/^[A-Za-z0-9+/]+={0,2}$/.test(text.trim())) throw invalid('invalid Base64 encoding.');
  const policy = parseJson(Buffer.from(text, 'base64').toString('utf8'));
  const { expiration, conditions, ...others } = policy;
  if (expiration === undefined) throw invalid('Policy missing expiration.');
  if (conditions === undefined) throw invalid('Policy missing conditions.');
  const unexpected = Object.keys(others)[0];
  if (unexpected !== undefined) throw invalid(`Unexpected: "${unexpected}"`);
  if (!Array.isArray(conditions)) throw invalid("Invalid 'conditions' value: must be a List.");
  if (typeof expiration !== 'string') throw invalidJson();
  const expiresAtMs = /^\d{4}-\d\d-\d\dT/.test(expiration) ? Date.parse(expiration) : Number.NaN;
  if (Number.isNaN(expiresAtMs)) throw invalid(`Invalid 'expiration' value: '${expiration}'`);
  return { expiresAtMs, conditions: conditions.map(parseCondition) };
}

function parseJson(text: string): Record<string, unknown> {
  try {
    const value = JSON.parse(text);
    if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value;
  } catch {}
  throw invalidJson();
}

function parseCondition(condition: unknown): FormCondition {
  if (Array.isArray(condition)) return parseListCondition(condition);
  if (typeof condition !== 'object' || condition === null) throw invalid('Invalid condition test: must be a List or Object.');
  const [property, ...others] = Object.entries(condition);
  if (!property || others.length > 0)
    throw invalid('Invalid Simple-Condition: Simple-Conditions must have exactly one property specified.');
  const [name, value] = property;
  if (typeof value !== 'string') throw invalid('Invalid Simple-Condition: value must be a string.');
  return { kind: 'eq', field: name.toLowerCase(), value, text: `["eq", "$${name.toLowerCase()}", "${value}"]` };
}

function parseListCondition(test: readonly unknown[]): FormCondition {
  const [kind, first, second] = test;
  if (kind === undefined) throw invalid('Invalid Condition: missing operation identifier.');
  if (kind !== 'eq' && kind !== 'starts-with' && kind !== 'content-length-range')
    throw invalid(`Invalid Condition: unknown operation '${kind}'.`);
  if (test.length !== 3) throw invalid(`Invalid ${kind}: wrong number of arguments.`);
  if (kind === 'content-length-range') {
    if (!/^\d+$/.test(String(first)) || !/^\d+$/.test(String(second))) throw invalidJson();
    return { kind: 'size', min: Number(first), max: Number(second) };
  }
  if (typeof first !== 'string' || !['string', 'number'].includes(typeof second)) throw invalidJson();
  const text = JSON.stringify(test);
  if (!/^\$./.test(first)) throw refused(`Policy Condition failed: ${text}`);
  return { kind, field: first.slice(1).toLowerCase(), value: String(second), text };
}

const invalid = (problem: string): S3Error => new S3Error('InvalidPolicyDocument', `Invalid Policy: ${problem}`);
const invalidJson = (): S3Error => invalid('Invalid JSON.');
