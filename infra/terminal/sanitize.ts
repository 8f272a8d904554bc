/**
 * Escapes control characters, such as `\x1b`. Names, owners, attributes and reasons come from other users and could break lines or control the
 * terminal. Tables escape all their cells.
 */
export function sanitizeLine(text: string): string {
  return text.replace(/\p{Cc}/gu, escaped);
}

/** Like `sanitizeLine`, but keeps line breaks. */
export function sanitizeText(text: string): string {
  return text.replace(/[^\P{Cc}\n]/gu, escaped);
}

function escaped(character: string): string {
  if (character === '\t') return '\\t';
  return `\\x${character.charCodeAt(0).toString(16).padStart(2, '0')}`;
}
