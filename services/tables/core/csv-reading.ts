/** Puts together what was found out about each CSV file, so that all of them are read as one table. */
import { quantity } from '../../base/units.ts';
import type { CsvForm, TableOptions, TableReading } from '../contract.ts';
import { ColumnKinds } from './column-kinds.ts';
import type { CsvStart } from './csv-start.ts';
import { inGivenSpelling } from './given-spelling.ts';
import { spellingNote } from './other-spellings.ts';

/** What was found out about one file. */
export interface CsvLook {
  path: string;
  /** Its place in the list of files. */
  file: number;
  start: CsvStart;
  /** Of each cell of its rows, without the first row. */
  kinds: ColumnKinds[];
  /** Of the first row. */
  firstKinds: ColumnKinds[];
  /** The first row that looks like the header of another table. */
  secondHeader: number | undefined;
  /** A guess, because the file is not UTF-8. */
  encoding?: string;
}

export type CsvResult = { ok: true; reading: TableReading } | { ok: false; problem: string };

/** @param looks of the files that have rows, out of `files` */
export function csvReading(looks: readonly CsvLook[], files: number, options: TableOptions): CsvResult {
  const repeated = repeatedRows(looks);
  const hasHeader = ({ start }: CsvLook): boolean => options.header ?? (start.header || repeated.has(rowKey(start.rows[0]!)));
  const headed = looks.filter(hasHeader);
  const header = headed[0];
  const isOneHeader = new Set(headed.map(({ start }) => rowKey(start.rows[0]!))).size === 1;
  const table = new Columns();
  const forms = new Map<string, number>();
  const formOf = Array.from({ length: files }, () => 0);
  const parts: string[] = [];
  const guessed: string[] = [];
  const titled = looks.filter(({ start }) => start.titles > 0).map(({ path }) => path);

  for (const look of looks) {
    const { syntax, skip, rows, width } = look.start;
    const own = hasHeader(look);
    if (!own && header) {
      if (!isOneHeader || header.start.width !== width)
        return { ok: false, problem: `${look.path} has no header, and ${header.path} has one with other columns. ${APART}` };
      parts.push(look.path);
    }
    if (!own && !header && options.header === undefined && look.firstKinds.every(({ isText, values }) => isText || values === 0))
      guessed.push(look.path);
    const names = own ? rows[0]! : (header?.start.rows[0] ?? []);
    const columns = columnNames(names, width).map((name, cell) =>
      table.add(name, own ? [look.kinds[cell]] : [look.kinds[cell], look.firstKinds[cell]]),
    );
    const { encoding } = look;
    const form = JSON.stringify({ ...syntax, skip, header: own, columns, ...(encoding ? { encoding } : {}) } satisfies CsvForm);
    formOf[look.file] = forms.get(form) ?? forms.size;
    forms.set(form, formOf[look.file]!);
  }
  const columns = table.list().map((column) => inGivenSpelling(column, options));
  const converted = columns.filter(({ written }) => written);
  // There is nothing to say about types that the user has chosen.
  for (const name of [...converted.map(({ name }) => name), ...Object.keys(options.types ?? {})]) table.forget(name);
  const mixed = table
    .list()
    .filter(({ type, isMixed }) => type === 'VARCHAR' && isMixed)
    .map(({ name }) => name);
  const spelled = table.spelledOtherwise(/^(DOUBLE|DECIMAL)/);
  const times = table.spelledOtherwise(/^TIMESTAMP/);
  const second = looks.find(({ secondHeader }) => secondHeader !== undefined);
  const western = looks.filter(({ encoding }) => encoding).map(({ path }) => path);
  const notes = [
    ...(western.length > 0
      ? [`${listOf(western)}: not UTF-8, so read as Windows-1252 (Latin-1); if letters look wrong, set "encoding" in "table"`]
      : []),
    ...(second
      ? [`row ${second.secondHeader} of ${second.path} looks like a second header, and is read as data; two tables need a file each`]
      : []),
    ...(titled.length > 0 ? [`what stands above the table in ${listOf(titled)} is left out`] : []),
    ...(parts.length > 0 ? [`${someOf(parts)} no header, and ${verb(parts)} read with that of ${header!.path}`] : []),
    ...(guessed.length > 0
      ? [`nothing shows that the first row of ${listOf(guessed)} is a header, so it is data; if it is one, set "header": true in "table"`]
      : []),
    ...(spelled.length > 0
      ? [
          `${spelled.join(', ')}: text, because numbers are written in several ways, such as 1.5 and 1.50; to compare them, write ${spelled[0]}::double`,
        ]
      : []),
    ...(times.length > 0
      ? [
          `${times.join(', ')}: text, because times are written in another way than 2024-12-31 23:59:59; to compare them, write ${times[0]}::timestamp`,
        ]
      : []),
    ...table.otherSpellings(),
    ...(converted.length > 0 ? [`read in the given spelling: ${converted.map(({ name, type }) => `${name} ${type}`).join(', ')}`] : []),
    ...(mixed.length > 0 ? [`${mixed.join(', ')}: 5 and 5.0 are the same number, and both are read as 5`] : []),
  ];
  return {
    ok: true,
    reading: {
      columns,
      forms: [...forms.keys()].map((form) => JSON.parse(form) as CsvForm),
      ...(forms.size > 1 ? { formOf } : {}),
      ...(notes.length > 0 ? { notes } : {}),
    },
  };
}

const APART = 'Read them as inputs of their own, or set "header" in "table"';

/** Several files that begin with the same row begin with a header. */
function repeatedRows(looks: readonly CsvLook[]): Set<string> {
  const seen = new Set<string>();
  const repeated = new Set<string>();
  for (const { start, firstKinds } of looks) {
    const key = rowKey(start.rows[0]!);
    // Numbers name no columns.
    if (seen.has(key) && firstKinds.every(({ isText }) => isText)) repeated.add(key);
    seen.add(key);
  }
  return repeated;
}

const rowKey = (row: readonly string[]): string => JSON.stringify(row);

const listOf = (paths: readonly string[]): string =>
  paths.length > 2 ? `${paths[0]} and ${quantity(paths.length - 1, 'other file')}` : paths.join(' and ');
const someOf = (paths: readonly string[]): string => `${listOf(paths)} ${paths.length === 1 ? 'has' : 'have'}`;
const verb = (paths: readonly string[]): string => (paths.length === 1 ? 'is' : 'are');

/** The columns of all files. Names that differ only in case are one column, as in SQL. */
class Columns {
  readonly #columns = new Map<string, { name: string; place: number; kinds: ColumnKinds }>();

  add(name: string, kinds: readonly (ColumnKinds | undefined)[]): number {
    const key = name.toLowerCase();
    const column = this.#columns.get(key) ?? { name, place: this.#columns.size, kinds: new ColumnKinds() };
    this.#columns.set(key, column);
    for (const each of kinds) if (each) column.kinds.merge(each);
    return column.place;
  }

  forget(name: string): void {
    this.#columns.delete(name.toLowerCase());
  }

  /** The names of columns that are text because their values would come back in another spelling. @param also the type that the values have too */
  spelledOtherwise(also: RegExp): string[] {
    return [...this.#columns.values()]
      .filter(({ kinds }) => kinds.values > 0 && kinds.type.type === 'VARCHAR' && also.test(kinds.type.also ?? ''))
      .map(({ name }) => name);
  }

  otherSpellings(): string[] {
    return [...this.#columns.values()].flatMap(({ name, kinds }) =>
      kinds.example ? (spellingNote(name, kinds.example, kinds.before) ?? []) : [],
    );
  }

  list(): TableReading['columns'] {
    return [...this.#columns.values()].map(({ name, kinds }) => {
      const type = kinds.type;
      return {
        name,
        ...type,
        ...(kinds.isMixed ? { isMixed: true } : {}),
        ...(type.type === 'VARCHAR' && kinds.example ? { because: kinds.example } : {}),
      };
    });
  }
}

/** The names that DuckDB would give: a cell without text is `column3`, and a second `name` is `name_1`. */
export function columnNames(header: readonly string[], width: number): string[] {
  const digits = String(width - 1).length;
  const taken = new Set<string>();
  return Array.from({ length: width }, (_, i) => {
    const name = header[i]?.trim() || `column${String(i).padStart(digits, '0')}`;
    let unique = name;
    for (let n = 1; taken.has(unique.toLowerCase()); n++) unique = `${name}_${n}`;
    taken.add(unique.toLowerCase());
    return unique;
  });
}
