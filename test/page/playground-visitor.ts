import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { extname, join } from 'node:path';
import { type Browser, chromium, type Page } from 'playwright-core';
import { ROOT } from '../structure/sources.ts';
import { pathOfTool } from '../tools.ts';
import { PATIENCE_MS } from '../until.ts';

const FOLDER = join(ROOT, 'build', 'playground');
const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html',
  '.css': 'text/css',
  '.js': 'text/javascript',
  '.svg': 'image/svg+xml',
};

/** Any web server will do: it only delivers files. */
async function serveFiles(): Promise<Server> {
  const server = createServer(({ url = '' }, response) => {
    const name = url.replace(/[?#].*$/, '').slice(1) || 'index.html';
    try {
      const bytes = readFileSync(join(FOLDER, name));
      response.writeHead(200, { 'Content-Type': TYPES[extname(name)] ?? '' }).end(bytes);
    } catch {
      response.writeHead(404).end();
    }
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return server;
}

/** A browser with one window, and a server of the playground's files. */
export class PlaygroundVisitor {
  readonly page: Page;
  readonly url: string;
  /** Requests to other hosts, errors, and what the security policy has blocked. */
  readonly offences: string[] = [];
  private readonly browser: Browser;
  private readonly server: Server;

  private constructor(browser: Browser, page: Page, server: Server) {
    this.browser = browser;
    this.page = page;
    this.server = server;
    this.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
    page.setDefaultTimeout(PATIENCE_MS);
    page.on('request', (request) => {
      if (!request.url().startsWith(this.url)) this.offences.push(request.url());
    });
    page.on('pageerror', (error) => this.offences.push(String(error)));
    page.on('console', (message) => {
      if (message.type() === 'error') this.offences.push(message.text());
    });
  }

  static async start(): Promise<PlaygroundVisitor> {
    const options = { executablePath: pathOfTool('chromium')!, timeout: PATIENCE_MS };
    const browser = await chromium.launch(options);
    return new PlaygroundVisitor(browser, await browser.newPage(), await serveFiles());
  }

  async close(): Promise<void> {
    await this.browser.close();
    this.server.close();
  }

  /** Opens a link, as a new visitor. */
  async open(story: string): Promise<void> {
    await this.page.goto('about:blank');
    this.offences.length = 0;
    await this.page.goto(`${this.url}#${story}`);
    await this.page.locator('.node').first().waitFor();
  }

  /** Presses "Next" until the scene has its result. @param seen called at each caption */
  async stepThrough(seen: () => Promise<void> = async () => {}): Promise<void> {
    const { page } = this;
    const steps = await page.locator('#steps li').count();
    for (let step = 1; step < steps; step++) {
      await page.locator('#step-count', { hasText: `${step} of` }).waitFor();
      assert.equal(await page.locator('.next-scene').count(), 0);
      await seen();
      await page.getByRole('button', { name: 'Next ›' }).click();
    }
    await page.locator('.next-scene').waitFor();
    await seen();
  }

  /** Moves the slider. */
  goTo(atMs: number): Promise<void> {
    return this.page.locator('#moment').evaluate((slider: HTMLInputElement, value) => {
      slider.value = value;
      slider.dispatchEvent(new Event('input'));
    }, `${atMs}`);
  }
}
