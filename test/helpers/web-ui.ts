import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { connect } from 'node:tls';
import { type Browser, chromium, type Page } from 'playwright-core';

/** Debian's Chromium, unless `CHROMIUM` names another. */
const CHROMIUM = process.env.CHROMIUM ?? '/usr/bin/chromium';

export const hasBrowser: boolean = existsSync(CHROMIUM);

/** Arguments that keep the browser off the internet. */
const ARGUMENTS = [
  '--no-sandbox',
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
];
const LOOK_MS_MAX = 90_000;
/** Reload a page that lacks the text after this time: the UI follows a running workflow, but can miss one that has just ended. */
const RELOAD_MS = 5_000;

export type Tab = 'Timeline' | 'Event History' | 'Relationships' | 'Queries' | 'User Metadata' | 'Search Attributes';

/** Temporal's Web UI as a person sees it. */
export class WebUi {
  readonly #browser: Browser;
  readonly page: Page;
  readonly #address: string;
  #opened: string | undefined;

  private constructor(browser: Browser, page: Page, address: string) {
    this.#browser = browser;
    this.page = page;
    this.#address = address;
  }

  static async open(address: string): Promise<WebUi> {
    const trust = address.startsWith('https:') ? [`--ignore-certificate-errors-spki-list=${await publicKeyHashOf(address)}`] : [];
    const browser = await chromium.launch({ executablePath: CHROMIUM, args: [...ARGUMENTS, ...trust] });
    const page = await browser.newPage({ viewport: { width: 1600, height: 1400 }, reducedMotion: 'reduce' });
    page.setDefaultTimeout(LOOK_MS_MAX);
    return new WebUi(browser, page, address);
  }

  /** Fills in the gate's login page. */
  async logIn(apiKey: string): Promise<void> {
    await this.page.getByLabel('Access key').fill(apiKey);
    await this.page.getByRole('button', { name: 'Log in' }).click();
  }

  /** Waits until the current page shows this text. */
  async sees(text: string | RegExp): Promise<void> {
    try {
      await this.page.getByText(text).filter({ visible: true }).first().waitFor();
    } catch (cause) {
      throw new Error(`${this.page.url()} does not show ${text}, but:\n${await this.#text()}`, { cause });
    }
  }

  /** Opens a workflow's page on one of its tabs, and waits until all of these texts are visible; Markdown is drawn in a frame of its own. */
  async shows(workflowId: string, tab: Tab, ...wanted: (string | RegExp)[]): Promise<void> {
    if (this.#opened !== workflowId) await this.#goto(workflowId);
    await this.#choose(tab);
    const startMs = performance.now();
    for (let opened = 1, openedAtMs = startMs; ; ) {
      const text = await this.#text();
      const missing = wanted.filter((each) => (typeof each === 'string' ? !text.includes(each) : !each.test(text)));
      if (missing.length === 0) return;
      const waitedMs = performance.now() - startMs;
      if (waitedMs > LOOK_MS_MAX) throw new Error(`the tab "${tab}" of ${workflowId} does not show ${missing.join(', ')}, but:\n${text}`);
      // Each page gets more time than the one before, or a slow computer would reload for ever.
      if (performance.now() - openedAtMs > opened * RELOAD_MS) {
        opened += 1;
        await this.#goto(workflowId);
        await this.#choose(tab);
        openedAtMs = performance.now();
      }
      await this.page.waitForTimeout(200);
    }
  }

  async #goto(workflowId: string): Promise<void> {
    await this.page.goto(`${this.#address}/namespaces/default/workflows/${encodeURIComponent(workflowId)}`);
    this.#opened = workflowId;
  }

  async #choose(tab: Tab): Promise<void> {
    await this.page
      .getByRole('link', { name: new RegExp(`^${tab}`) })
      .or(this.page.getByRole('tab', { name: new RegExp(`^${tab}`) }))
      .first()
      .click();
  }

  async close(): Promise<void> {
    await this.#browser.close();
  }

  async #text(): Promise<string> {
    const frames = this.page.frames().map((frame) => frame.innerText('body').catch(() => '')); // a frame that is just being replaced
    const text = (await Promise.all(frames)).join('\n');
    // Long lines wrap, so the wanted text may continue on the next line.
    return `${text}\n${text.replaceAll(/\s+/g, ' ')}`;
  }
}

/** Chromium caches nothing from a server whose certificate error it ignores, so it is told to trust the server's key. */
async function publicKeyHashOf(address: string): Promise<string> {
  const { hostname, port } = new URL(address);
  const socket = connect({ host: hostname, port: Number(port), rejectUnauthorized: false });
  await once(socket, 'secureConnect');
  const key = socket.getPeerX509Certificate()!.publicKey.export({ type: 'spki', format: 'der' });
  socket.end();
  return createHash('sha256').update(key).digest('base64');
}
