export class Listeners<Told> {
  readonly #listeners = new Set<(told: Told) => void>();

  /** @returns a function that removes the listener */
  add(listener: (told: Told) => void): () => void {
    const own = (told: Told): void => listener(told);
    this.#listeners.add(own);
    return () => void this.#listeners.delete(own);
  }

  tell(told: Told): void {
    for (const listener of this.#listeners) listener(told);
  }
}
