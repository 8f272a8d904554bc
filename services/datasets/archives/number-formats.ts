/** Tells from a cell's format what its number means. */
import { getFormatInfo } from 'numfmt';
import { tryOr } from '../../base/errors.ts';

export type TimeKind = 'date' | 'datetime' | 'time' | 'duration';
/** `dateOrTime`: which it is depends on the language of the program that shows it. */
export type NumberStyle = { kind: 'number' | 'dateOrTime' | TimeKind } | { kind: 'padded'; pattern: string };

/** The formats that a workbook names only by their ids (ECMA-376, 18.8.30). Those from 27 on are of East Asian languages, and from 71 on of Thai. */
const BUILT_IN: readonly [kind: TimeKind | 'dateOrTime', ids: readonly number[]][] = [
  ['date', [14, 15, 16, 17, 27, 28, 29, 30, 31, 36, 50, 51, 54, 57, 58, 71, 72, 73, 74, 81]],
  ['datetime', [22, 77]],
  ['time', [18, 19, 20, 21, 32, 33, 45, 47, 75, 76, 78, 80]],
  ['duration', [46, 79]],
  ['dateOrTime', [34, 35, 52, 53, 55, 56]],
];

/** Quoted and escaped characters, and the separators that need neither. */
const LITERALS = /"[^"]*"|\\.|[- ()]/g;
/** A colour, a condition or a language. */
const MODIFIERS = /\[(?!\$[^-])[^\]]*\]/g;

export function numberStyleOf(id: number, pattern: string | undefined): NumberStyle {
  if (pattern === undefined) return { kind: BUILT_IN.find(([, ids]) => ids.includes(id))?.[0] ?? 'number' };
  if (isPadded(pattern)) return { kind: 'padded', pattern };
  const type = tryOr(() => getFormatInfo(pattern).type, 'number');
  if (type !== 'date' && type !== 'datetime' && type !== 'time') return { kind: 'number' };
  return { kind: /\[(h+|m+|s+)\]/i.test(pattern) ? 'duration' : type };
}

/** Whether the format is one for codes whose leading zeros matter, such as `00000` or `000\.000\-00`. A unit or a currency marks a quantity. */
function isPadded(pattern: string): boolean {
  const sections = pattern.replace(/;@$/, '').split(';');
  // Without a condition, a second section is for negative numbers.
  if (sections.length > 1 && !/\[[<>=]/.test(pattern)) return false;
  return sections.every((section) => {
    const shown = section.replace(MODIFIERS, '');
    return /^0[0#]+$/.test(shown.replace(LITERALS, '')) && /[0#]$/.test(shown) && !/\p{Sc}/u.test(shown);
  });
}
