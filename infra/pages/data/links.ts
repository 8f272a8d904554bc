import { pageUrl } from '../../../services/base/page-links.ts';
import { isStepTable } from '../../../services/fuxi/core/job-master/pipelines.ts';
import type { Output, Reason } from '../../../services/lineage/contract.ts';
import { describeReason } from '../../../services/lineage/core/describe-reason.ts';
import { isOfConnection, plainPath } from '../../../services/lineage/core/locations.ts';
import type { Content } from '../html.ts';
import { link } from '../widgets.ts';

/** Data outside the cluster has no page. */
export const dataUrl = (name: string): string | undefined => (isOfConnection(name) ? undefined : pageUrl('data', { name }));

export function dataLink(name: string, text: string = name): Content {
  const url = dataUrl(name);
  return url ? link(url, text) : text;
}

export function linkedReason(reason: Reason): Content {
  const [text, { kind, subject }] = [describeReason(reason), reason];
  if (subject === undefined || kind === 'untracked' || kind === 'programChanged') return text;
  // Lineage names a table's columns and a view's definition like files.
  const name = subject.replace(/^the (columns|definition) of /, '');
  return [dataLink(name, isStepTable(name) ? "a pipeline's step" : subject), text.slice(subject.length)];
}

const WORD = String.raw`("(?:[^"\\]|\\.)*"|[^,=]+?)`;
const PAIR = new RegExp(`${WORD} ?= ?${WORD}(?:, |$)`, 'gs');

export const isDataPath = (name: string): boolean => /^(\/|\w+:\/\/)/.test(name);

/** The reverse of `outputName`: reads a path, a table, or a partition such as `sales (day = 2026-01-31)`. */
export function parseDataName(name: string): Output {
  if (isDataPath(name)) return { location: plainPath(name) };
  const [, location, values] = /^(.+?) \((.+)\)$/s.exec(name) ?? [];
  if (location === undefined) return { location: name };
  const unquoted = (word: string): string => (word.startsWith('"') ? JSON.parse(word) : word);
  // Lineage can't select a null, so such a column selects all of its values.
  const pairs = [...values!.matchAll(PAIR)].filter(([, , value]) => value !== 'null');
  return { location, partition: Object.fromEntries(pairs.map(([, column, value]) => [unquoted(column!), unquoted(value!)])) };
}
