import { S3Error } from './s3-error.ts';
import { childrenOf, textOf, type XmlElement, xmlGroup, xmlText } from './xml.ts';

/** Which web pages of other origins may use a bucket. `*` in an origin or a header stands for any characters. */
export interface CorsRule {
  readonly id?: string | undefined;
  readonly origins: readonly string[];
  readonly methods: readonly string[];
  readonly headers: readonly string[];
  /** Response headers that the page may read. */
  readonly exposed: readonly string[];
  readonly maxAgeS?: number | undefined;
}

export const CORS_METHODS = ['GET', 'HEAD', 'PUT', 'POST', 'DELETE'];
const RULES_MAX = 100;
export const HEADER_NAME = /^[\w!#$%&'*+.^`|~-]+$/;

/** Parses the XML of PutBucketCors. Errors: MalformedXML, InvalidRequest. */
export function parseCorsRules(configuration: XmlElement): CorsRule[] {
  const rules = childrenOf(configuration, 'CORSRule');
  if (rules.length === 0 || rules.length > RULES_MAX) throw new S3Error('MalformedXML');
  return rules.map(parseRule);
}

function parseRule(rule: XmlElement): CorsRule {
  const all = (name: string): string[] => childrenOf(rule, name).map(({ text }) => text);
  const [origins, methods, headers, exposed] = ['AllowedOrigin', 'AllowedMethod', 'AllowedHeader', 'ExposeHeader'].map(all) as [
    string[],
    string[],
    string[],
    string[],
  ];
  if (origins.length === 0 || methods.length === 0) throw new S3Error('MalformedXML');
  for (const origin of origins)
    if (origin.split('*').length > 2) throw new S3Error('InvalidRequest', `AllowedOrigin "${origin}" can not have more than one wildcard.`);
  for (const method of methods)
    if (!CORS_METHODS.includes(method))
      throw new S3Error('InvalidRequest', `Found unsupported HTTP method in CORS config. Unsupported method is ${method}`);
  for (const header of [...headers, ...exposed])
    if (header !== '' && !HEADER_NAME.test(header))
      throw new S3Error('InvalidRequest', `AllowedHeader "${header}" contains invalid character.`);
  const age = textOf(rule, 'MaxAgeSeconds');
  if (age !== undefined && !/^-?\d{1,9}$/.test(age)) throw new S3Error('MalformedXML');
  return { id: textOf(rule, 'ID'), origins, methods, headers, exposed, maxAgeS: age === undefined ? undefined : Number(age) };
}

export const corsRuleXml = ({ id, origins, methods, headers, exposed, maxAgeS }: CorsRule): string =>
  xmlGroup(
    'CORSRule',
    xmlText('ID', id),
    ...origins.map((each) => xmlText('AllowedOrigin', each)),
    ...methods.map((each) => xmlText('AllowedMethod', each)),
    ...headers.map((each) => xmlText('AllowedHeader', each)),
    ...exposed.map((each) => xmlText('ExposeHeader', each)),
    xmlText('MaxAgeSeconds', maxAgeS),
  );
