import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import { type PageName, type PageQuery, pageUrl } from '../../services/base/page-links.ts';

/** A person's visit to the pages at `base`. */
export function visitPages(page: Page, base: string) {
  const button = (name: string) => page.getByRole('button', { name, exact: true });
  return {
    page,
    button,
    open: (name: PageName, query?: PageQuery) => page.goto(pageUrl(name, query, base)),
    press: (name: string) => button(name).click(),
    /** Presses the button of a dialog, and waits for the next page. */
    confirm: (name: string) => Promise.all([page.waitForEvent('load'), button(name).dblclick()]),
    async shows(selector: string, text: string | RegExp): Promise<void> {
      await expect.poll(() => page.textContent(selector)).toMatch(text);
    },
    /** What the dialog's last button would send. */
    confirmation: () => page.evaluate<PageQuery>("Object.fromEntries(new FormData(document.querySelector('.proposal form')))"),
    /** Sends a button's request from the open page, in its session. */
    send(action: string, fields: PageQuery): Promise<string> {
      const options = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(fields) };
      return page.evaluate(
        `import('/pages/session.js').then((session) => session.fetchInSession('/pages/actions/${action}', ${JSON.stringify(options)}))`,
      );
    },
  };
}

export type Visit = ReturnType<typeof visitPages>;
