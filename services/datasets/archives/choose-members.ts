/** Decides which files of a zip file are read, and tells of the others. */
import { globMatcher } from '../../pangu/client.ts';
import type { TextFormat } from '../contract.ts';
import { type Finding, listNames } from '../core/findings.ts';
import { READING_HINTS } from '../core/reading-hints.ts';
import type { ZipEntry } from './zip.ts';

export interface ChosenMembers {
  chosen: ZipEntry[];
  /** Those that a user could choose. */
  files: ZipEntry[];
  findings: Finding[];
}

/** What macOS, Office and Hadoop put beside files. None of it is a user's data. */
const BY_PRODUCT = /(^|\/)(__MACOSX\/|\._[^/]*$|\.DS_Store$|\.[^/]*\.crc$|~\$[^/]*$|_SUCCESS$)/;
const HIDDEN = /(^|\/)\.[^/.]/;
const DOCUMENT = /\.(md|pdf|docx?|rtf|html?|png|jpe?g|gif|svg)$|(^|\/)(readme|licen[cs]e|notice|copying|citation|\.git)[^/]*$/i;

export const formatOf = (name: string): TextFormat | undefined =>
  /\.(csv|tsv|xls[xm])$/i.test(name) ? 'csv' : /\.(json|jsonl|ndjson)$/i.test(name) ? 'json' : undefined;

export const namesOf = (entries: readonly ZipEntry[]): string => listNames(entries.map(({ name }) => name));

/** Without `member`, it chooses the files whose names say that they are tables, or else all. A hidden file is read only by its exact name. */
export function chooseMembers(path: string, entries: readonly ZipEntry[], member: string | undefined): ChosenMembers {
  const files = entries.filter(({ name }) => !BY_PRODUCT.test(name));
  const exact = files.filter(({ name, literalName, isLink }) => !isLink && (name === member || literalName === member));
  if (exact.length > 0) return { chosen: exact, files, findings: [] };
  const wanted = member === undefined ? files : files.filter(memberTest(member));
  const visible = wanted.filter(({ name, isLink }) => !isLink && !HIDDEN.test(name));
  const tables = member === undefined ? visible.filter(({ name }) => formatOf(name)) : [];
  const chosen = tables.length > 0 ? tables : visible;
  const isChosen = new Set(chosen);
  const leftOut = wanted.filter((file) => !isChosen.has(file));
  return { chosen, files, findings: leftOut.length > 0 ? [findingOf(path, leftOut)] : [] };
}

/** A pattern without a slash is for the last part of a path. */
function memberTest(pattern: string): (entry: ZipEntry) => boolean {
  const parts = pattern.split('/').map((part) => globMatcher(part));
  return ({ name }) => {
    const own = name.split('/').slice(parts.length === 1 ? -1 : 0);
    return own.length === parts.length && own.every((part, i) => parts[i]!(part));
  };
}

function findingOf(path: string, leftOut: readonly ZipEntry[]): Finding {
  const documents = leftOut.filter(({ name }) => DOCUMENT.test(name) && !formatOf(name));
  const isDocument = new Set(documents);
  const data = leftOut.filter((entry) => !isDocument.has(entry));
  const text = `${path} has other files, which are not read: ${namesOf([...data, ...documents])}`;
  if (data.length === 0) return { cause: 'other documents', path, text, isWarning: false };
  return { cause: 'other data', path, text, advice: `to choose, ${READING_HINTS.member.job}`, isWarning: true };
}
