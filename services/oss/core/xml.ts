/** S3's subset of XML: an element has text or child elements, never both. */

export interface XmlElement {
  readonly name: string;
  /** Names have no namespace prefixes. */
  readonly attributes: Readonly<Record<string, string>>;
  /** Empty if the element has children. */
  readonly text: string;
  readonly children: readonly XmlElement[];
}

export const childOf = (parent: XmlElement | undefined, name: string): XmlElement | undefined =>
  parent?.children.find((child) => child.name === name);

export const childrenOf = (parent: XmlElement | undefined, name: string): XmlElement[] =>
  parent?.children.filter((child) => child.name === name) ?? [];

export const textOf = (parent: XmlElement | undefined, name: string): string | undefined => childOf(parent, name)?.text;

const NAMESPACE = 'http://s3.amazonaws.com/doc/2006-03-01/';

/** A complete response document. `content` is XML. */
export const xmlDocument = (root: string, ...content: readonly string[]): string =>
  `<?xml version="1.0" encoding="UTF-8"?>\n<${root} xmlns="${NAMESPACE}">${content.join('')}</${root}>`;

/** An element with text; the empty string if the text is undefined. */
export const xmlText = (name: string, text: string | number | boolean | undefined): string =>
  text === undefined ? '' : `<${name}>${typeof text === 'string' ? escapeXml(text) : text}</${name}>`;

export const xmlGroup = (name: string, ...content: readonly string[]): string => `<${name}>${content.join('')}</${name}>`;

// Characters to escape. A carriage return would be read as a line feed. Other control characters are illegal in XML 1.0 even when escaped; S3 still
// writes them as character references, and offers `encoding-type=url` to clients whose parser refuses those.
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what it looks for
const SPECIAL = /[&<>"\u0000-\u0008\u000b-\u001f\ufffe\uffff]/g;

export const escapeXml = (text: string): string => text.replace(SPECIAL, reference);

function reference(character: string): string {
  switch (character) {
    case '&':
      return '&amp;';
    case '<':
      return '&lt;';
    case '>':
      return '&gt;';
    case '"':
      return '&quot;';
    default:
      return `&#x${character.charCodeAt(0).toString(16).toUpperCase()};`;
  }
}

/** Encodes a key for listings with `encoding-type=url`. A space does not become a plus sign, because some clients don't decode that. */
export const urlEncoded = (key: string): string =>
  encodeURIComponent(key).replace(/%2F|[!'()*]/g, (match) =>
    match === '%2F' ? '/' : `%${match.charCodeAt(0).toString(16).toUpperCase()}`,
  );
