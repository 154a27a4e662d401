import {
  type Browser,
  type BrowserContextOptions,
  chromium,
  type Locator,
  type Page,
} from 'playwright-core';
import { type Client, connect } from '../../src/api/client.ts';
import { argumentsOf, type Plain, plainOf } from '../../src/server/http/data/node-reader.ts';
import { Operator } from '../real/operator.ts';
import type { Program } from '../real/program.ts';
import { pathOfTool } from '../tools.ts';
import { PATIENCE_MS, until } from '../until.ts';

/**
 * Waits until a visitor could click this element, and clicks it with a single event. The page replaces a
 * row whose texts have changed, and a browser drops the click if that happens while the button is down.
 */
export async function clickAtOnce(target: Locator): Promise<void> {
  await target.click({ trial: true });
  await target.dispatchEvent('click');
}

/** A real local cluster with its live page, and a browser. */
export class DataSite {
  /** The window that `open` has opened last. */
  page!: Page;
  /** Errors of the page's scripts, requests to other hosts, and what the security policy has blocked. */
  readonly offences: string[] = [];
  readonly address: string;
  /** The scheme, host and port of the link that was printed last. */
  origin = '';
  /** The token in the link that was printed last. */
  token = '';
  readonly client: Client;
  readonly operator: Operator;
  private cluster!: Program;
  private readonly port: number;
  private readonly browser: Browser;

  private constructor(operator: Operator, browser: Browser) {
    this.operator = operator;
    this.browser = browser;
    this.address = operator.address(0);
    this.port = Number(this.address.split(':')[1]);
    this.client = connect([this.address], { deadlineMs: PATIENCE_MS });
  }

  /** @param variables the environment of the cluster's first start, as `NAME=value` */
  static async start(nodes = 1, variables = '', flags = ''): Promise<DataSite> {
    const options = { executablePath: pathOfTool('chromium')!, timeout: PATIENCE_MS };
    const site = new DataSite(await Operator.create(), await chromium.launch(options));
    await site.startCluster(`--nodes ${nodes} ${flags}`, variables);
    return site;
  }

  async startCluster(flags = '', variables = ''): Promise<void> {
    const { operator, port } = this;
    const line = `dkvs cluster --port ${port} --http=${port + 5} ${flags}`;
    this.cluster = operator.type(variables === '' ? line : `export ${variables}\n${line}`);
    await this.cluster.prints(/Ctrl-C stops/);
    const link = new URL(/https?:\S+#\S+/.exec(this.cluster.output)![0]);
    [this.origin, this.token] = [link.origin, link.hash.slice(1)];
  }

  async stopCluster(): Promise<void> {
    await this.cluster.end('SIGINT');
  }

  async close(): Promise<void> {
    this.client.close();
    await this.browser.close();
    await this.operator.close();
  }

  /** Runs a command as another client. Each character is one byte. */
  async run(...command: readonly string[]): Promise<Plain> {
    return plainOf(await this.client.command([command[0]!, ...argumentsOf(command.slice(1))]));
  }

  /** Opens a new window in place of the last one. */
  async open(path = `/data#${this.token}`, options: BrowserContextOptions = {}): Promise<Page> {
    await this.page?.context().close();
    const page = await this.browser.newPage({ reducedMotion: 'reduce', ...options });
    page.setDefaultTimeout(PATIENCE_MS);
    page.on('pageerror', (error) => this.offences.push(String(error)));
    page.on('request', (request) => {
      if (!request.url().startsWith(this.origin)) this.offences.push(request.url());
    });
    page.on('console', (message) => {
      const isStatus = message.text().startsWith('Failed to load resource');
      if (message.type() === 'error' && !isStatus) this.offences.push(message.text());
    });
    await page.goto(this.origin + path);
    this.page = page;
    return page;
  }

  /** The row of a key, folder or queue in the tree. */
  row(label: string): Locator {
    const name = this.page.locator('.bytes').getByText(label, { exact: true });
    return this.page.locator('#tree button', { has: name });
  }

  /** Clicks the row of a key, folder or queue in the tree. */
  async choose(label: string): Promise<void> {
    await clickAtOnce(this.row(label));
  }

  /** Waits until the texts of these elements are the expected ones. */
  async shows(selector: string, expected: readonly string[]): Promise<void> {
    let found: readonly string[] = [];
    const areThere = async () => {
      found = await this.page.locator(selector).allTextContents();
      return found.length === expected.length && found.every((text, i) => text === expected[i]);
    };
    await until(areThere, () => `${JSON.stringify(expected)}, not ${JSON.stringify(found)}`);
  }

  /** Clicks a button on the right side. @param row a text in the button's row of a table */
  async click(name: string, row?: string): Promise<void> {
    const detail = this.page.locator('#detail');
    const place = row === undefined ? detail : detail.locator('tr:not(.opened)', { hasText: row });
    await clickAtOnce(place.getByText(name, { exact: true }));
  }

  /** Fills the open form, and sends it. */
  async send(values: Readonly<Record<string, string>> = {}): Promise<void> {
    const dialog = this.page.locator('dialog');
    for (const [label, value] of Object.entries(values)) {
      await dialog.locator(`[aria-label="${label}"]`).last().fill(value);
    }
    await dialog.locator('.primary').click();
  }

  /** Like `send`, and waits until the edit has been applied. */
  async save(values: Readonly<Record<string, string>> = {}): Promise<void> {
    await this.send(values);
    await this.shows('dialog .problem', []);
  }
}
