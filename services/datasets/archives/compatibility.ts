/**
 * Hides the markup that is meant for other programs (ECMA-376, part 3). A writer may give the same content several times, as choices and a
 * fallback, of which exactly one counts. It may also add elements of its own, which can have the local names of ours.
 */

const SPREADSHEET_NAMESPACE = /\/spreadsheetml\/(2006\/)?main$/;

export const localName = (name: string): string => name.slice(name.indexOf(':') + 1);
const wordsOf = (list = ''): string[] => list.split(/\s+/).filter(Boolean);

export class CompatibilityFilter {
  /** The prefixes of the namespace that this reader knows. */
  readonly #known = new Set<string>();
  readonly #ignorable = new Set<string>();
  /** Ignorable elements whose content counts, as `prefix:name` or `prefix:*`. */
  readonly #unwrapped = new Set<string>();
  /** For each open `AlternateContent`: whether one of its branches was taken. */
  readonly #hasBranch: boolean[] = [];
  #hiddenDepth = 0;

  get isHiding(): boolean {
    return this.#hiddenDepth > 0;
  }

  /** @returns whether the reader sees this tag */
  open(name: string, attributes: Record<string, string>): boolean {
    if (!this.isHiding) this.#readDeclarations(attributes);
    if (this.isHiding || this.#hides(name, attributes)) this.#hiddenDepth++;
    return !this.isHiding && !this.#isForeign(name);
  }

  /** @returns whether the reader sees this tag */
  close(name: string): boolean {
    if (this.isHiding) {
      this.#hiddenDepth--;
      return false;
    }
    if (localName(name) === 'AlternateContent') this.#hasBranch.pop();
    return !this.#isForeign(name);
  }

  #readDeclarations(attributes: Record<string, string>): void {
    for (const name in attributes) {
      if (!name.includes(':')) continue;
      const value = attributes[name]!;
      if (name.startsWith('xmlns:') && SPREADSHEET_NAMESPACE.test(value)) this.#known.add(localName(name));
      else if (name.endsWith(':Ignorable')) for (const prefix of wordsOf(value)) this.#ignorable.add(prefix);
      else if (name.endsWith(':ProcessContent')) for (const element of wordsOf(value)) this.#unwrapped.add(element);
    }
  }

  #hides(name: string, { Requires }: Record<string, string>): boolean {
    if (this.#isForeign(name)) return !this.#unwrapped.has(name) && !this.#unwrapped.has(name.replace(/:.*/, ':*'));
    const local = localName(name);
    if (local === 'AlternateContent') this.#hasBranch.push(false);
    if (local !== 'Choice' && local !== 'Fallback') return local === 'extLst';
    const isTaken = this.#hasBranch.at(-1) === false && wordsOf(Requires).every((prefix) => this.#known.has(prefix));
    if (isTaken) this.#hasBranch.splice(-1, 1, true);
    return !isTaken;
  }

  #isForeign(name: string): boolean {
    const colon = name.indexOf(':');
    if (colon < 0) return false;
    const prefix = name.slice(0, colon);
    return this.#ignorable.has(prefix) && !this.#known.has(prefix);
  }
}
