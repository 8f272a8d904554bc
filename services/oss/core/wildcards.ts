/** Whether a text matches a pattern: `*` stands for any characters, `?` for one. Worst case O(pattern length × text length). */
export function matchesWildcards(pattern: string, text: string): boolean {
  let at = 0;
  let star = -1;
  /** Backtracking position: where the text after the last star begins. */
  let retry = 0;
  for (let index = 0; index < text.length; ) {
    if (pattern[at] === '*') {
      star = at++;
      retry = index;
    } else if (at < pattern.length && (pattern[at] === '?' || pattern[at] === text[index])) {
      at++;
      index++;
    } else if (star >= 0) {
      at = star + 1;
      index = ++retry;
    } else return false;
  }
  while (pattern[at] === '*') at++;
  return at === pattern.length;
}
