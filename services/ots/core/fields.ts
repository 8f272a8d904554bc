/**
 * Reads and validates the fields of a DynamoDB request. A wrong type throws at once. Constraint violations are collected, and `throwIfInvalid` throws
 * them together, as DynamoDB does. So read the simple fields first, then call `throwIfInvalid`, and only then use them.
 */
import { EarlyValidationError, violationsText } from './errors.ts';
import { asBoolean, asList, asNumber, asObject, asText, type JsonObject } from './json.ts';

export interface Bounds {
  min?: number;
  max?: number;
}

const NAME = /^[a-zA-Z0-9_.-]+$/;
const TABLE_ARN = /^arn:aws:dynamodb:[^:]*:[^:]*:table\/([^/]+)$/;
const VIOLATIONS_MAX = 10;
const SHOWN_MAX = 1_000;

export const isName = (text: string): boolean => text.length >= 3 && text.length <= 255 && NAME.test(text);

/** Wherever a request names a table, it may also give its ARN. */
export const tableNameIn = (text: string): string => TABLE_ARN.exec(text)?.[1] ?? text;

export class Fields {
  readonly #json: JsonObject;
  readonly #path: string;
  readonly #violations: string[];

  constructor(json: unknown, path = '', violations: string[] = []) {
    this.#json = asObject(json);
    this.#path = path;
    this.#violations = violations;
  }

  /** Null counts as missing. */
  raw(name: string): unknown {
    return Object.hasOwn(this.#json, name) ? (this.#json[name] ?? undefined) : undefined;
  }

  has(name: string): boolean {
    return this.raw(name) !== undefined;
  }

  /** Records a violation for each of these fields that is missing. */
  require(...names: string[]): this {
    for (const name of names) if (!this.has(name)) this.addViolation(name, null, 'Member must not be null');
    return this;
  }

  boolean(name: string): boolean | undefined {
    return this.has(name) ? asBoolean(this.raw(name)) : undefined;
  }

  text(name: string, bounds: Bounds = {}): string | undefined {
    if (!this.has(name)) return undefined;
    const text = asText(this.raw(name));
    this.#checkBounds(name, text, 'length', text.length, bounds);
    return text;
  }

  integer(name: string, bounds: Bounds = {}): number | undefined {
    if (!this.has(name)) return undefined;
    const number = Math.trunc(asNumber(this.raw(name)));
    this.#checkBounds(name, String(number), 'value', number, bounds);
    return number;
  }

  oneOf<const Choice extends string>(name: string, choices: readonly Choice[]): Choice | undefined {
    const text = this.text(name) as Choice | undefined;
    if (text !== undefined && !choices.includes(text))
      this.addViolation(name, text, `Member must satisfy enum value set: [${choices.join(', ')}]`);
    return text;
  }

  /** Reads a table name or an index name. */
  name(name: string): string | undefined {
    if (!this.has(name)) return undefined;
    const text = tableNameIn(asText(this.raw(name)));
    if (!NAME.test(text)) this.addViolation(name, text, 'Member must satisfy regular expression pattern: [a-zA-Z0-9_.-]+');
    this.#checkBounds(name, text, 'length', text.length, { min: 3, max: 255 });
    return text;
  }

  list(name: string, bounds: Bounds = {}): readonly unknown[] | undefined {
    if (!this.has(name)) return undefined;
    const list = asList(this.raw(name));
    this.#checkBounds(name, list.length === 0 ? '[]' : '[...]', 'length', list.length, bounds);
    return list;
  }

  object(name: string): Fields | undefined {
    return this.has(name) ? new Fields(this.raw(name), `${this.#pathOf(name)}.`, this.#violations) : undefined;
  }

  objects(name: string, bounds: Bounds = {}): Fields[] | undefined {
    return this.list(name, bounds)?.map((each, i) => new Fields(each, `${this.#pathOf(name)}.${i + 1}.member.`, this.#violations));
  }

  entries(name: string): [string, Fields][] | undefined {
    if (!this.has(name)) return undefined;
    const at = (key: string): string => `${this.#pathOf(name)}.${key}.member.`;
    return Object.entries(asObject(this.raw(name))).map(([key, each]) => [asText(key), new Fields(each, at(key), this.#violations)]);
  }

  addViolation(name: string, value: string | null, constraint: string): void {
    this.addViolationText(
      `Value ${value === null ? 'null' : `'${value.slice(0, SHOWN_MAX)}'`} at '${this.#pathOf(name)}' failed to satisfy constraint: ${constraint}`,
    );
  }

  addViolationText(violation: string): void {
    if (this.#violations.length < VIOLATIONS_MAX) this.#violations.push(violation);
  }

  throwIfInvalid(): void {
    if (this.#violations.length > 0) throw new EarlyValidationError(violationsText(this.#violations));
  }

  #pathOf(name: string): string {
    return this.#path + name[0]!.toLowerCase() + name.slice(1);
  }

  #checkBounds(name: string, shown: string, what: 'length' | 'value', actual: number, { min, max }: Bounds): void {
    if (min !== undefined && actual < min) this.addViolation(name, shown, `Member must have ${what} greater than or equal to ${min}`);
    if (max !== undefined && actual > max) this.addViolation(name, shown, `Member must have ${what} less than or equal to ${max}`);
  }
}
