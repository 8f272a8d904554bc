import { isObjectAction, targetOfPattern } from './actions.ts';
import { parseIpRange } from './ip-range.ts';
import type { Policy, Statement } from './policy.ts';
import { type Condition, isOperator } from './policy-conditions.ts';
import { S3Error } from './s3-error.ts';

const VERSIONS = ['2008-10-17', '2012-10-17'];
const STATEMENT_FIELDS = ['Sid', 'Effect', 'Principal', 'Action', 'Resource', 'Condition'];
const ARN = 'arn:aws:s3:::';

type Fields = Readonly<Record<string, unknown>>;

/** Parses and validates the JSON of an S3 bucket policy. Errors: MalformedPolicy. */
export function parsePolicy(text: string): Policy {
  if (!text.startsWith('{')) throw malformed("Policies must be valid JSON and the first byte must be '{'");
  const { Version, Statement } = parseJson(text);
  if (Version !== undefined && !VERSIONS.includes(Version as string)) throw malformed('The policy must contain a valid version string');
  if (Statement === undefined) throw malformed('Missing required field Statement');
  const statements = Array.isArray(Statement) ? Statement : [Statement];
  if (statements.length === 0) throw malformed('Could not parse the policy: Statement is empty!');
  return { statements: statements.map(parseStatement) };
}

function parseJson(text: string): Fields {
  try {
    return JSON.parse(text);
  } catch {
    throw malformed('This policy contains invalid Json');
  }
}

function parseStatement(fields: Fields): Statement {
  if (!isFields(fields)) throw malformed('This policy contains invalid Json');
  // Reject unknown fields, because one of them might restrict access.
  const unknown = Object.keys(fields).find((name) => !STATEMENT_FIELDS.includes(name));
  if (unknown !== undefined) throw malformed(`Unknown field ${unknown}`);
  const { Effect, Principal, Action, Resource, Condition } = fields;
  if (Effect !== 'Allow' && Effect !== 'Deny') throw malformed(`Invalid effect: ${Effect}`);
  const principals = textsOf(isFields(Principal) ? Principal.AWS : Principal) ?? [];
  if (principals.length === 0 || (principals.includes('*') && principals.length > 1)) throw malformed('Invalid principal in policy');
  const actions = (textsOf(Action) ?? []).map((action) => (action === '*' ? 's3:*' : action));
  const targets = actions.map(targetOfPattern);
  if (actions.length === 0 || targets.includes(undefined)) throw malformed('Policy has invalid action');
  const resources = (textsOf(Resource) ?? []).map(parseResource);
  if (resources.length === 0) throw wrongResource();
  const conditions = parseConditions(Condition, actions);
  const hasObjects = resources.some((resource) => resource.includes('/'));
  const hasBucket = resources.some((resource) => !resource.includes('/'));
  if (targets.some((target) => (target === 'object' && !hasObjects) || (target === 'bucket' && !hasBucket)))
    throw malformed('Action does not apply to any resource(s) in statement');
  return { allows: Effect === 'Allow', principals, actions, resources, conditions };
}

function parseResource(resource: string): string {
  const path = resource.slice(ARN.length);
  if (!resource.startsWith(ARN) || path === '' || path.startsWith('/') || path.includes('${')) throw wrongResource();
  return path;
}

/** A policy may name only its own bucket. Errors: MalformedPolicy. */
export function checkResources({ statements }: Policy, bucket: string): void {
  const resources = statements.flatMap((statement) => statement.resources);
  if (!resources.every((resource) => resource === bucket || resource.startsWith(`${bucket}/`))) throw wrongResource();
}

function parseConditions(block: unknown, actions: readonly string[]): Condition[] {
  if (block === undefined || block === null) return [];
  if (!isFields(block)) throw malformed('This policy contains invalid Json');
  return Object.entries(block).flatMap(([name, tests]) => {
    const [, forAll, base, suffix] = /^(?:(ForAllValues|ForAnyValue):)?(.*?)(IfExists)?$/.exec(name)!;
    if (!isOperator(base!) || (base === 'Null' && suffix)) throw malformed(`Invalid Condition type : ${name}`);
    if (!isFields(tests)) throw malformed('This policy contains invalid Json');
    return Object.entries(tests).map(([key, value]): Condition => {
      const values = (Array.isArray(value) ? value : [value]).map(parseValue);
      checkCondition(key.toLowerCase(), values, actions);
      return { operator: base!, ifExists: suffix !== undefined || forAll === 'ForAllValues', key: key.toLowerCase(), values };
    });
  });
}

function parseValue(value: unknown): string {
  if (!['string', 'number', 'boolean'].includes(typeof value)) throw malformed('This policy contains invalid Json');
  // A variable taken literally would never match, so a Deny statement would have no effect.
  if (String(value).includes('${')) throw malformed('Variables are not supported in conditions');
  return String(value);
}

const GENERAL_KEYS = ['sourceip', 'currenttime', 'epochtime', 'securetransport', 'useragent', 'referer', 'userid'];
const LISTINGS = ['s3:ListBucket', 's3:ListBucketVersions'];
const WITH_ACL = ['s3:PutObject', 's3:PutObjectAcl', 's3:PutBucketAcl'];

/** For each condition key, tests whether the key applies to an action. */
const KEY_APPLIES_TO: ReadonlyMap<string, (action: string) => boolean> = new Map([
  ...GENERAL_KEYS.map((key): [string, () => boolean] => [`aws:${key}`, () => true]),
  ...['prefix', 'delimiter', 'max-keys'].map((key): [string, (action: string) => boolean] => [
    `s3:${key}`,
    (action) => LISTINGS.includes(action),
  ]),
  ['s3:x-amz-acl', (action) => WITH_ACL.includes(action)],
  ['s3:versionid', (action) => isObjectAction(action) && action.includes('Version')],
]);

function checkCondition(key: string, values: readonly string[], actions: readonly string[]): void {
  const applies = KEY_APPLIES_TO.get(key);
  if (!applies) throw malformed('Policy has an invalid condition key');
  if (!actions.every((action) => /[*?]/.test(action) || applies(action)))
    throw malformed('Conditions do not apply to combination of actions and resources in statement');
  if (key === 'aws:sourceip' && !values.every(parseIpRange)) throw malformed('Invalid IP address in Conditions');
}

const isFields = (value: unknown): value is Fields => typeof value === 'object' && value !== null && !Array.isArray(value);

/** Normalises a string or a list of strings to a list. Undefined unless all are non-empty strings. */
function textsOf(value: unknown): string[] | undefined {
  const texts = Array.isArray(value) ? value : [value];
  return texts.every((text) => typeof text === 'string' && text !== '') ? texts : undefined;
}

const malformed = (problem: string): S3Error => new S3Error('MalformedPolicy', problem);
const wrongResource = (): S3Error => malformed('Policy has invalid resource');
