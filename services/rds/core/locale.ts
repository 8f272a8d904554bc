/** The ICU tag for a locale such as `de-DE` or `de_DE.UTF-8`. Undefined for those that sort by code point, as a database does by default. */
export function icuLocaleOf(locale: string | undefined): string | undefined {
  const name = locale?.replace(/\..*/, '');
  return !name || /^(C|POSIX|PG_UNICODE_FAST)$/.test(name) ? undefined : name.replaceAll('_', '-');
}
