import { type IncomingHttpHeaders, type OutgoingHttpHeaders, request } from 'node:http';
import { nodeTransport } from '../../../src/nodejs/network/client-transport.ts';
import { type HttpServer, listenHttp } from '../../../src/server/http/http-server.ts';
import type { LocalCluster, Site } from '../../../src/server/http/site.ts';
import { type Answer, bulk, FakeServer } from '../../cli/fake-server.ts';

export interface Page {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

export interface Asked {
  readonly method?: string;
  readonly headers?: OutgoingHttpHeaders;
  readonly body?: string;
}

export const STATUS = {
  name: 'n1',
  role: 'leader',
  term: 3,
  leader: 'n1',
  commitIndex: 9,
  lastApplied: 9,
  lastIndex: 10,
  durableIndex: 10,
  firstIndex: 1,
  memoryBytes: 52_000_000,
  storage: 'ok',
  suspect: false,
  fsyncMs: 6,
  followers: [{ name: 'n2', matchIndex: 7, lastHeardMs: 4000 }],
};

/** Answers STATUS and INFO like a leader. */
export const leads: Answer = ([name]) => {
  if (name === 'STATUS') return bulk(JSON.stringify(STATUS));
  return name === 'INFO' ? bulk('# Stats\r\nfsyncs:12\r\n') : '+OK\r\n';
};

/** An HTTP server with one node, which a test plays. */
export class TestSite {
  readonly node: FakeServer;
  readonly server: HttpServer;

  static async open(answer: Answer, local: LocalCluster | null = null): Promise<TestSite> {
    const node = await FakeServer.listen(answer);
    const site: Site = {
      transport: nodeTransport,
      nodes: [{ name: 'n1', address: node.address }],
      hostNames: ['db1.example.org'],
      whyNotReady: () => (local === null ? 'n1 is starting.' : null),
      local,
    };
    return new TestSite(node, await listenHttp({ host: '127.0.0.1', port: 0 }, null, site));
  }

  private constructor(node: FakeServer, server: HttpServer) {
    this.node = node;
    this.server = server;
  }

  get origin(): string {
    return `http://127.0.0.1:${this.server.address.port}`;
  }

  ask(path: string, { body = '', headers = {}, method = 'GET' }: Asked = {}): Promise<Page> {
    return new Promise((resolve, reject) => {
      const asked = request(`${this.origin}${path}`, { method, headers }, (response) => {
        let text = '';
        response.setEncoding('utf8').on('data', (chunk: string) => {
          text += chunk;
        });
        response.on('end', () => {
          resolve({ status: response.statusCode ?? 0, headers: response.headers, text });
        });
      });
      asked.on('error', reject).end(body);
    });
  }

  async close(): Promise<void> {
    this.server.close();
    await this.node.close();
  }
}
