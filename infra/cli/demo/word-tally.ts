/** Counts the words in a stream of bytes, independently of the job, to check the job's result. A word is a maximal run of non-whitespace bytes. */
export class WordTally {
  words = 0;
  #inWord = false;

  add(bytes: Uint8Array): void {
    let inWord = this.#inWord;
    let words = 0;
    for (let i = 0; i < bytes.length; i++) {
      const byte = bytes[i]!;
      const space = byte === 0x20 || (byte >= 0x09 && byte <= 0x0d);
      if (inWord === space) {
        inWord = !space;
        if (inWord) words++;
      }
    }
    this.#inWord = inWord;
    this.words += words;
  }

  /** Call this between files, because a word does not continue in the next file. */
  endOfFile(): void {
    this.#inWord = false;
  }
}
