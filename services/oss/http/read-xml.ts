import { XMLParser, XMLValidator } from 'fast-xml-parser';
import type { XmlElement } from '../core/xml.ts';
import { S3Error } from '../error.ts';

/** Generous: S3 request documents are at most four elements deep. */
const DEPTH_MAX = 20;

/** The parser does not decode entities, because it counts them against limits that long lists of keys exceed. `decodeEntities` does it instead. */
const parser = new XMLParser({
  preserveOrder: true,
  ignoreAttributes: false,
  attributeNamePrefix: '',
  removeNSPrefix: true,
  parseTagValue: false,
  trimValues: false,
  processEntities: false,
  cdataPropName: '#cdata',
  ignoreDeclaration: true,
  ignorePiTags: true,
  maxNestedTags: DEPTH_MAX,
});

/** A parsed element: its name maps to its content, and `:@` to its attributes. */
type Node = Record<string, unknown>;

/** Parses the XML body of an S3 request into its root element. Documents that declare their own entities are refused. */
export function readXml(text: string): XmlElement {
  try {
    if (text.includes('<!DOCTYPE') || XMLValidator.validate(text) !== true) throw new S3Error('MalformedXML');
    const roots = (parser.parse(text) as Node[]).filter((node) => !('#text' in node));
    if (roots.length !== 1) throw new S3Error('MalformedXML');
    return elementOf(roots[0]!);
  } catch (error) {
    throw error instanceof S3Error ? error : new S3Error('MalformedXML');
  }
}

function elementOf(node: Node): XmlElement {
  const name = Object.keys(node).find((each) => each !== ':@')!;
  const content = node[name] as Node[];
  const children = content.filter((each) => !('#text' in each || '#cdata' in each)).map(elementOf);
  const attributes = Object.entries((node[':@'] as Record<string, string> | undefined) ?? {}).map(([key, value]) => [
    key,
    decodeEntities(value),
  ]);
  return { name, attributes: Object.fromEntries(attributes), text: children.length > 0 ? '' : content.map(textOf).join(''), children };
}

function textOf(node: Node): string {
  if ('#text' in node) return decodeEntities(node['#text'] as string);
  return (node['#cdata'] as Node[]).map((each) => each['#text'] as string).join('');
}

const NAMED: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };

function decodeEntities(text: string): string {
  if (!text.includes('&')) return text;
  return text.replace(/&(?:#x([0-9a-fA-F]{1,6})|#([0-9]{1,7})|([^;&]*));/g, (_, hex, decimal, name) => {
    const character = name === undefined ? codePoint(hex ? Number.parseInt(hex, 16) : Number(decimal)) : NAMED[name];
    if (character === undefined) throw new S3Error('MalformedXML');
    return character;
  });
}

const codePoint = (code: number): string | undefined =>
  code > 0x10ffff || (code >= 0xd800 && code < 0xe000) ? undefined : String.fromCodePoint(code);
