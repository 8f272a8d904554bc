import { escapeHtml } from '../../services/base/escape-html.ts';

/** Markup that is safe to send. */
export class Html {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

export type Content = Html | string | number | false | undefined | readonly Content[];

function markupOf(content: Content): string {
  if (content === undefined || content === false) return '';
  if (content instanceof Html) return content.text;
  return Array.isArray(content) ? content.map(markupOf).join('') : escapeHtml(String(content));
}

/** A template tag that escapes each value, unless it is `Html`. An attribute's value needs quotes. */
export const html = (parts: TemplateStringsArray, ...values: Content[]): Html =>
  new Html(parts.map((part, i) => part + markupOf(values[i])).join(''));
