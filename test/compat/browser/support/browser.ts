import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import path from 'node:path';
import axe from 'axe-core';
import { chromium, type Browser, type BrowserContextOptions, type Locator, type Page } from 'playwright-core';
import { debianPackages } from '../../../support/debian-packages.js';

export const TIMEOUT_MS = 90_000;
export const PHONE = { width: 375, height: 740 };

/** With these flags, Chromium contacts nothing but the page's own servers. */
const FLAGS = [
  '--disable-gpu',
  '--disable-lcd-text',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
];

function findChromium(): string | undefined {
  const directories = (process.env['PATH'] ?? '').split(path.delimiter);
  return directories.map((directory) => path.join(directory, 'chromium')).find((file) => existsSync(file));
}

export function launchChromium(): Promise<Browser> {
  if (findChromium() === undefined) debianPackages('chromium');
  return chromium.launch({ executablePath: findChromium()!, args: FLAGS });
}

/** The web UI in a browser tab of its own. */
export class Tab {
  readonly page: Page;
  /** The page's exceptions, native dialogs, and violations of the content security policy so far. */
  readonly faults: string[] = [];
  /** How often the document was loaded. */
  loads = 0;
  private readonly url: string;

  private constructor(page: Page, url: string) {
    this.page = page;
    this.url = url;
    page.setDefaultTimeout(TIMEOUT_MS);
    page.on('load', () => this.loads++);
    page.on('pageerror', (error) => this.faults.push(error.stack ?? error.message));
    page.on('dialog', (dialog) => {
      this.faults.push(`a dialog: ${dialog.message()}`);
      void dialog.dismiss();
    });
    page.on('console', (message) => {
      if (/Content.Security.Policy|Trusted/i.test(message.text())) this.faults.push(message.text());
    });
  }

  static async open(browser: Browser, url: string, options: BrowserContextOptions = {}): Promise<Tab> {
    const page = await browser.newPage({
      viewport: { width: 1280, height: 800 },
      reducedMotion: 'reduce',
      ...options,
    });
    const tab = new Tab(page, url);
    await page.goto(url);
    return tab;
  }

  get main(): Locator {
    return this.page.getByRole('main');
  }

  /** Navigates to a route of the UI by changing the URL's fragment, which does not reload the page. */
  async go(route: string): Promise<void> {
    await this.page.goto(`${this.url}/#/${route}`);
  }

  /** Waits until each text is visible in the page's content. */
  async shows(...texts: (string | RegExp)[]): Promise<void> {
    for (const text of texts) {
      await this.main
        .getByText(text)
        .filter({ visible: true })
        .first()
        .waitFor()
        .catch(async (error: unknown) => {
          throw new Error(`no ${String(text)} at ${this.page.url()}:\n${await this.main.innerText()}`, {
            cause: error,
          });
        });
    }
  }

  async masterInUse(): Promise<string> {
    return (await this.page.getByText('Live from').innerText()).replace('Live from ', '');
  }

  follow(name: string | RegExp): Promise<void> {
    return this.main.getByRole('link', { name, exact: true }).first().click();
  }

  /** Presses a button, and confirms its dialog after filling in a number if one is given. */
  async act(name: string, value?: number): Promise<void> {
    await this.main.getByRole('button', { name, exact: true }).first().click();
    const dialog = this.page.getByRole('dialog');
    if (value !== undefined) await dialog.getByRole('spinbutton').fill(String(value));
    await this.confirm(name);
  }

  button(name: string): Locator {
    return this.main.getByRole('button', { name, exact: true });
  }

  /** Confirms the open dialog, and waits until its action has succeeded. */
  async confirm(name: string): Promise<void> {
    const dialog = this.page.getByRole('dialog');
    await dialog.getByRole('button', { name, exact: true }).click();
    await dialog.waitFor({ state: 'hidden' });
  }

  async signIn(token: string): Promise<void> {
    await this.page.getByLabel('Token').fill(token);
    await this.page.getByRole('button', { name: 'Sign in' }).click();
  }

  /** Types a line into the terminal. */
  async enter(line: string): Promise<void> {
    await this.page.getByRole('textbox', { name: 'Terminal input' }).focus();
    await this.page.keyboard.insertText(line);
    await this.page.keyboard.press('Enter');
  }

  /** Asserts that axe-core finds no serious violation, and that the page is no wider than the window. */
  async assertAccessible(): Promise<void> {
    if (!(await this.page.evaluate(() => 'axe' in globalThis))) await this.page.evaluate(axe.source);
    const { violations, overflow } = await this.page.evaluate(async () => ({
      violations: (
        await (globalThis as unknown as { axe: typeof axe }).axe.run({ resultTypes: ['violations'] })
      ).violations,
      overflow: document.documentElement.scrollWidth - innerWidth,
    }));
    const serious = violations.filter(({ impact }) => impact === 'serious' || impact === 'critical');
    const lines = serious.flatMap(({ id, nodes }) =>
      nodes.map(({ html, failureSummary }) => `${id}: ${html}\n${failureSummary}`),
    );
    assert.deepEqual(lines, [], `${this.page.url()}: ${lines.join('\n')}`);
    assert.ok(overflow <= 0, `${this.page.url()} is ${overflow} pixels too wide`);
  }
}
