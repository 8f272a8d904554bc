import type { LifecycleRule } from './lifecycle.ts';
import { S3Error } from './s3-error.ts';
import { childOf, childrenOf, textOf, type XmlElement, xmlGroup, xmlText } from './xml.ts';

const RULES_MAX = 1000;
const ID_LENGTH_MAX = 255;
const DAY_MS = 86_400_000;

type Draft = { -readonly [K in keyof LifecycleRule]: LifecycleRule[K] };

/** Parses the XML of S3's PutBucketLifecycleConfiguration. `lifecycleRuleXml` writes a rule back. */
export function parseLifecycle(document: XmlElement): LifecycleRule[] {
  const rules = childrenOf(document, 'Rule');
  if (rules.length === 0 || rules.length > RULES_MAX) throw new S3Error('MalformedXML');
  const taken = new Set(rules.flatMap((rule) => textOf(rule, 'ID') || []));
  let unnamed = 0;
  const nextName = (): string => {
    do unnamed++;
    while (taken.has(`rule-${unnamed}`));
    return `rule-${unnamed}`;
  };
  const parsed = rules.map((rule) => parseRule(rule, textOf(rule, 'ID') || nextName()));
  if (new Set(parsed.map(({ id }) => id)).size < parsed.length)
    throw invalid('Rule ID must be unique. Found same ID for more than one rule');
  return parsed;
}

function parseRule(element: XmlElement, id: string): LifecycleRule {
  if (id.length > ID_LENGTH_MAX) throw invalid(`ID length should not exceed allowed limit of ${ID_LENGTH_MAX}`);
  if (childOf(element, 'Transition') || childOf(element, 'NoncurrentVersionTransition')) {
    throw new S3Error('NotImplemented', 'There is one storage class only, so objects have no transitions.');
  }
  const status = textOf(element, 'Status');
  if (status !== 'Enabled' && status !== 'Disabled') throw new S3Error('MalformedXML');
  const rule: Draft = { id, enabled: status === 'Enabled' };
  readFilter(element, rule);
  const [expiration, noncurrent] = [childOf(element, 'Expiration'), childOf(element, 'NoncurrentVersionExpiration')];
  const abort = childOf(element, 'AbortIncompleteMultipartUpload');
  if (!expiration && !noncurrent && !abort) throw new S3Error('MalformedXML');
  if (expiration) readExpiration(expiration, rule);
  if (noncurrent) {
    rule.noncurrentDays = integerOf(noncurrent, 'NoncurrentDays')!;
    const kept = integerOf(noncurrent, 'NewerNoncurrentVersions');
    if (rule.noncurrentDays === undefined) throw new S3Error('MalformedXML');
    if (kept !== undefined) rule.noncurrentKept = kept;
  }
  if (abort) {
    rule.abortUploadDays = integerOf(abort, 'DaysAfterInitiation')!;
    if (rule.abortUploadDays === undefined) throw new S3Error('MalformedXML');
    if (rule.tags) throw new S3Error('InvalidRequest', 'AbortIncompleteMultipartUpload cannot be specified with Tags.');
  }
  return rule;
}

/** Reads the rule's `Filter` into `rule`. Older clients send no `Filter`, and put the prefix into the rule itself. */
function readFilter(element: XmlElement, rule: Draft): void {
  const filter = childOf(element, 'Filter');
  const all = childOf(filter, 'And') ?? filter ?? element;
  const prefix = textOf(all, 'Prefix');
  if (prefix) rule.prefix = prefix;
  const tags = filter ? childrenOf(all, 'Tag').map((tag) => [textOf(tag, 'Key') ?? '', textOf(tag, 'Value') ?? '']) : [];
  if (tags.length > 0) rule.tags = Object.fromEntries(tags) as Record<string, string>;
  const [larger, smaller] = [integerOf(all, 'ObjectSizeGreaterThan', 0), integerOf(all, 'ObjectSizeLessThan')];
  if (larger !== undefined) rule.largerThan = larger;
  if (smaller !== undefined) rule.smallerThan = smaller;
}

function readExpiration(expiration: XmlElement, rule: Draft): void {
  if (expiration.children.length !== 1) throw new S3Error('MalformedXML');
  const days = integerOf(expiration, 'Days');
  const date = textOf(expiration, 'Date');
  if (days !== undefined) rule.expireDays = days;
  if (date !== undefined) {
    rule.expireAtMs = Date.parse(date);
    if (!(rule.expireAtMs % DAY_MS === 0)) throw invalid("'Date' must be at midnight GMT");
  }
  if (textOf(expiration, 'ExpiredObjectDeleteMarker') === 'true') rule.expireDeleteMarker = true;
}

function integerOf(element: XmlElement, name: string, min = 1): number | undefined {
  const text = textOf(element, name);
  if (text === undefined) return undefined;
  if (!/^\d{1,15}$/.test(text) || Number(text) < min) throw invalid(`'${name}' must be a positive integer`);
  return Number(text);
}

const invalid = (message: string): S3Error => new S3Error('InvalidArgument', message);

export function lifecycleRuleXml(rule: LifecycleRule): string {
  const conditions = [
    xmlText('Prefix', rule.prefix),
    ...Object.entries(rule.tags ?? {}).map(([key, value]) => xmlGroup('Tag', xmlText('Key', key), xmlText('Value', value))),
    xmlText('ObjectSizeGreaterThan', rule.largerThan),
    xmlText('ObjectSizeLessThan', rule.smallerThan),
  ].filter((condition) => condition !== '');
  const expiration = [
    xmlText('Days', rule.expireDays),
    rule.expireAtMs === undefined ? '' : xmlText('Date', new Date(rule.expireAtMs).toISOString()),
    xmlText('ExpiredObjectDeleteMarker', rule.expireDeleteMarker),
  ].join('');
  return xmlGroup(
    'Rule',
    xmlText('ID', rule.id),
    xmlGroup('Filter', conditions.length > 1 ? xmlGroup('And', ...conditions) : (conditions[0] ?? xmlText('Prefix', ''))),
    xmlText('Status', rule.enabled ? 'Enabled' : 'Disabled'),
    expiration === '' ? '' : xmlGroup('Expiration', expiration),
    rule.noncurrentDays === undefined
      ? ''
      : xmlGroup(
          'NoncurrentVersionExpiration',
          xmlText('NoncurrentDays', rule.noncurrentDays),
          xmlText('NewerNoncurrentVersions', rule.noncurrentKept),
        ),
    rule.abortUploadDays === undefined
      ? ''
      : xmlGroup('AbortIncompleteMultipartUpload', xmlText('DaysAfterInitiation', rule.abortUploadDays)),
  );
}
