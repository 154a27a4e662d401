import { readFileSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { fileURLToPath } from 'node:url';
import { CONTENT_SECURITY_POLICY, pageFiles, TOKEN_HEADER } from '../../src/page/delivery.ts';
import type { LiveCluster } from '../../src/page/live-cluster.ts';
import type { Explanation } from '../../src/protocol/explain.ts';
import { replyTo } from './clusters.ts';

const ROOT = new URL('../../../', import.meta.url);

export interface MockRequest {
  readonly line: string;
  readonly token: string;
  readonly body: string;
}

/** Serves the built page, and plays whatever cluster a test shows it. */
export class MockServer {
  /** Every POST. */
  readonly posts: MockRequest[] = [];
  slow: readonly Explanation[] = [];
  /** Answers `POST /command`. */
  onCommand: (line: string) => string = () => 'OK';
  /** If false, commands wait for ever, as a write can without a majority. */
  answersCommands = true;
  /** Called for an action on a node. */
  onAction: (node: string, action: string) => void = () => {};
  /** Known also while the server is closed, since the page goes on asking. */
  port = 0;
  private cluster: LiveCluster;
  private readonly streams = new Set<ServerResponse>();
  private readonly server = createServer((request, response) => {
    const { method, url = '' } = request;
    if (method === 'POST') {
      let body = '';
      request.on('data', (chunk) => (body += chunk));
      request.on('end', () => {
        const token = String(request.headers[TOKEN_HEADER] ?? '');
        this.posts.push({ line: `POST ${url}`, token, body });
        if (url !== '/command' || this.answersCommands) response.end(this.answer(url, body));
      });
    } else if (url === '/live') this.stream(response);
    else if (url === '/slow') response.end(JSON.stringify(this.slow));
    else if (url === '/past') response.end('[]');
    else if (url === '/empty') response.end('<!doctype html><title>empty</title><p>empty');
    else deliver(url, response);
  });

  private constructor(cluster: LiveCluster) {
    this.cluster = cluster;
  }

  /** @param port 0: any free one */
  static async start(cluster: LiveCluster, port = 0): Promise<MockServer> {
    const mock = new MockServer(cluster);
    await mock.listen(port);
    return mock;
  }

  /** Also after it was closed. */
  async listen(port: number): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      this.server.once('error', reject).listen(port, '127.0.0.1', resolve);
    });
    this.port = (this.server.address() as AddressInfo).port;
  }

  get url(): string {
    return `http://127.0.0.1:${this.port}/`;
  }

  get shown(): LiveCluster {
    return this.cluster;
  }

  show(cluster: LiveCluster): void {
    this.cluster = cluster;
    for (const stream of this.streams) stream.write(eventOf(cluster));
  }

  /** As after the start, but with this cluster. */
  reset(cluster: LiveCluster, slow: readonly Explanation[]): void {
    this.cluster = cluster;
    this.slow = slow;
    this.posts.length = 0;
    this.onCommand = () => 'OK';
    this.answersCommands = true;
    this.onAction = () => {};
  }

  close(): Promise<void> {
    this.server.closeAllConnections();
    return new Promise((resolve) => this.server.close(() => resolve()));
  }

  private stream(response: ServerResponse): void {
    response.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-store' });
    response.write(eventOf(this.cluster));
    this.streams.add(response);
    // Without signs of life, the page gives up a quiet stream.
    const timer = setInterval(() => response.write(':\n\n'), 10_000).unref();
    response.on('close', () => {
      clearInterval(timer);
      this.streams.delete(response);
    });
  }

  private answer(url: string, body: string): string {
    if (url === '/command') return JSON.stringify(replyTo(body, { text: this.onCommand(body) }));
    const [, , node = '', action = ''] = url.split('/');
    this.onAction(decodeURIComponent(node), action);
    return '{}';
  }
}

const eventOf = (cluster: LiveCluster) => `data: ${JSON.stringify(cluster)}\n\n`;

function deliver(url: string, response: ServerResponse): void {
  const found = pageFiles.find(({ path }) => path === url);
  if (found === undefined) {
    response.writeHead(404).end();
    return;
  }
  response.writeHead(200, {
    'content-type': found.type,
    'content-security-policy': CONTENT_SECURITY_POLICY,
    'x-content-type-options': 'nosniff',
  });
  response.end(readFileSync(fileURLToPath(new URL(found.file, ROOT))));
}
