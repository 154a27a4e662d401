import { type Browser, chromium, type Page } from 'playwright-core';
import type { LiveCluster } from '../../src/page/live-cluster.ts';
import type { Explanation } from '../../src/protocol/explain.ts';
import { freePorts } from '../cli/ports.ts';
import { pathOfTool } from '../tools.ts';
import { PATIENCE_MS } from '../until.ts';
import { MockServer } from './mock-server.ts';

interface Visit {
  readonly slow?: readonly Explanation[];
  readonly width?: number;
  readonly colorScheme?: 'light' | 'dark';
  readonly reducedMotion?: 'reduce' | 'no-preference';
}

/** A browser with one window, and the server of the page. */
export class Visitor {
  readonly page: Page;
  readonly server: MockServer;
  /** Requests to other hosts, errors, and what the security policy has blocked. */
  readonly offences: string[] = [];
  private readonly browser: Browser;

  private constructor(browser: Browser, page: Page, server: MockServer) {
    this.browser = browser;
    this.page = page;
    this.server = server;
    page.setDefaultTimeout(PATIENCE_MS);
    page.on('request', (request) => {
      if (!request.url().startsWith(server.url)) this.offences.push(request.url());
    });
    page.on('pageerror', (error) => this.offences.push(String(error)));
    page.on('console', (message) => {
      if (message.type() === 'error') this.offences.push(message.text());
    });
  }

  static async start(cluster: LiveCluster): Promise<Visitor> {
    // The port is reserved, because a test closes the server and starts it again.
    const server = await MockServer.start(cluster, await freePorts(1));
    const options = { executablePath: pathOfTool('chromium')!, timeout: PATIENCE_MS };
    const browser = await chromium.launch(options);
    return new Visitor(browser, await browser.newPage(), server);
  }

  async close(): Promise<void> {
    await this.browser.close();
    await this.server.close();
  }

  /** Opens the page again, with the token in its link. */
  async open(cluster: LiveCluster, visit: Visit = {}): Promise<void> {
    const { colorScheme = 'light', reducedMotion = 'no-preference' } = visit;
    const { page, server } = this;
    // Another address than that of the page, so that it isn't only a jump to another fragment.
    await page.goto('about:blank');
    server.reset(cluster, visit.slow ?? []);
    this.offences.length = 0;
    await page.setViewportSize({ width: visit.width ?? 1280, height: 800 });
    await page.emulateMedia({ colorScheme, reducedMotion });
    await page.goto(`${server.url}#secret`);
    await page.locator('.node').first().waitFor();
  }
}
