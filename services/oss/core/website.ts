import { invalidArgument, S3Error } from './s3-error.ts';
import { childOf, childrenOf, textOf, type XmlElement, xmlGroup, xmlText } from './xml.ts';

/** A bucket's static website configuration, stored as its setting `website`. */
export interface Website {
  /** Redirects all requests. If set, the other fields are absent. */
  readonly redirectAll?: { readonly host: string; readonly protocol?: string };
  /** Index document, appended to paths that end with a slash. */
  readonly index?: string;
  /** Key of the error page. */
  readonly error?: string;
  readonly rules?: readonly RoutingRule[];
}

export interface RoutingRule {
  readonly whenPrefix?: string;
  readonly whenStatus?: number;
  readonly host?: string;
  readonly protocol?: string;
  readonly status?: number;
  readonly replacePrefix?: string;
  readonly replaceKey?: string;
}

const RULES_MAX = 50;
const REDIRECTS = new Set([301, 302, 303, 304, 305, 307, 308]);

export function parseWebsite(configuration: XmlElement): Website {
  const all = childOf(configuration, 'RedirectAllRequestsTo');
  const index = childOf(configuration, 'IndexDocument');
  const error = childOf(configuration, 'ErrorDocument');
  const rules = childrenOf(childOf(configuration, 'RoutingRules'), 'RoutingRule');
  if (all) {
    const host = textOf(all, 'HostName');
    if (!host || index || error || rules.length > 0) throw new S3Error('MalformedXML');
    return { redirectAll: omitUndefined({ host, protocol: protocolOf(all) }) };
  }
  if (!index) throw new S3Error('MalformedXML');
  const suffix = textOf(index, 'Suffix') ?? '';
  if (suffix === '' || suffix.includes('/')) throw invalidArgument('The IndexDocument Suffix is not well formed', 'IndexDocument', suffix);
  const errorKey = textOf(error, 'Key');
  if (error && !errorKey) throw invalidArgument('The ErrorDocument Key is not well formed', 'ErrorDocument', '');
  if (rules.length > RULES_MAX) {
    throw refused(
      `${rules.length} routing rules provided, the number of routing rules in a website configuration is limited to ${RULES_MAX}.`,
    );
  }
  return omitUndefined({ index: suffix, error: errorKey, rules: rules.length > 0 ? rules.map(parseRule) : undefined });
}

function parseRule(rule: XmlElement): RoutingRule {
  const [condition, redirect] = [childOf(rule, 'Condition'), childOf(rule, 'Redirect')];
  const hasText = (element: XmlElement): boolean => element.children.some(({ text }) => text !== '');
  if (!redirect || !hasText(redirect) || (condition && !hasText(condition))) throw new S3Error('MalformedXML');
  const [replaceKey, replacePrefix] = [textOf(redirect, 'ReplaceKeyWith'), textOf(redirect, 'ReplaceKeyPrefixWith')];
  if (replaceKey && replacePrefix) throw refused('You can only define ReplaceKeyPrefix or ReplaceKey but not both.');
  const protocol = protocolOf(redirect);
  const status = statusOf(redirect, 'HttpRedirectCode');
  if (status !== undefined && !REDIRECTS.has(status)) {
    throw refused(`The provided HTTP redirect code (${status}) is not valid. Valid codes are 3XX except 300.`);
  }
  const whenStatus = statusOf(condition, 'HttpErrorCodeReturnedEquals');
  if (whenStatus !== undefined && !(whenStatus >= 400 && whenStatus <= 417) && !(whenStatus >= 500 && whenStatus <= 505)) {
    throw refused(`The provided HTTP error code (${whenStatus}) is not valid. Valid codes are 4XX or 5XX.`);
  }
  const whenPrefix = textOf(condition, 'KeyPrefixEquals');
  return omitUndefined({ whenPrefix, whenStatus, host: textOf(redirect, 'HostName'), protocol, status, replacePrefix, replaceKey });
}

function protocolOf(element: XmlElement): string | undefined {
  const protocol = textOf(element, 'Protocol');
  if (!protocol || protocol === 'http' || protocol === 'https') return protocol || undefined;
  throw refused('Invalid protocol, protocol can be http or https. If not defined the protocol will be selected automatically.');
}

function statusOf(element: XmlElement | undefined, name: string): number | undefined {
  const text = textOf(element, name);
  if (!text) return undefined;
  if (!/^\d+$/.test(text)) throw new S3Error('MalformedXML');
  return Number(text);
}

const refused = (message: string): S3Error => new S3Error('InvalidRequest', message);

/** Drops undefined fields, which JSON cannot represent. */
function omitUndefined<T extends object>(fields: T): { [K in keyof T]: Exclude<T[K], undefined> } {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as {
    [K in keyof T]: Exclude<T[K], undefined>;
  };
}

export function websiteXml({ redirectAll, index, error, rules = [] }: Website): string {
  if (redirectAll) {
    return xmlGroup('RedirectAllRequestsTo', xmlText('HostName', redirectAll.host), xmlText('Protocol', redirectAll.protocol));
  }
  return [
    xmlGroup('IndexDocument', xmlText('Suffix', index)),
    error === undefined ? '' : xmlGroup('ErrorDocument', xmlText('Key', error)),
    rules.length > 0 ? xmlGroup('RoutingRules', ...rules.map(ruleXml)) : '',
  ].join('');
}

function ruleXml(rule: RoutingRule): string {
  const condition = xmlText('HttpErrorCodeReturnedEquals', rule.whenStatus) + xmlText('KeyPrefixEquals', rule.whenPrefix);
  return xmlGroup(
    'RoutingRule',
    condition === '' ? '' : xmlGroup('Condition', condition),
    xmlGroup(
      'Redirect',
      xmlText('HostName', rule.host),
      xmlText('HttpRedirectCode', rule.status),
      xmlText('Protocol', rule.protocol),
      xmlText('ReplaceKeyPrefixWith', rule.replacePrefix),
      xmlText('ReplaceKeyWith', rule.replaceKey),
    ),
  );
}
