import { icuLocaleOf } from '../locale.ts';
import { invalidDump } from './dump-reader.ts';

/**
 * Chooses the ICU locale of an imported database: the one that `rds create` was given, or else the source's. Errors: TransferFailed.
 * @param creation the dump's statement `CREATE DATABASE`
 */
export function localeOfDump(creation: string | undefined, chosen: string | undefined): { icu: string | undefined; notes: string[] } {
  if (creation === undefined) {
    const order = `Text sorts by ${icuLocaleOf(chosen) ?? 'code point'}`;
    return {
      icu: icuLocaleOf(chosen),
      notes: [`A plain dump without --create lacks the locale and the settings of its database. ${order}`],
    };
  }
  if (chosen !== undefined) return { icu: icuLocaleOf(chosen), notes: [] };
  const option = (name: string): string | undefined => new RegExp(` ${name} = '([^']*)'`).exec(creation)?.[1];
  if (option('ICU_RULES')) throw invalidDump("the source's ICU rules can't move; create the database with --locale");
  if (option('ICU_LOCALE') || option('BUILTIN_LOCALE')) return { icu: option('ICU_LOCALE'), notes: [] };
  const libc = option('LC_COLLATE') ?? option('LOCALE');
  const icu = icuLocaleOf(libc);
  return { icu, notes: icu ? [`Text sorts by ICU's ${icu} in place of ${libc}, which can differ for punctuation and spaces`] : [] };
}
