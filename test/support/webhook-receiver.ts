import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import type { AddressInfo } from 'node:net';
import type { NotificationMessage } from '../../lib/platform/notify/message.js';
import { eventually } from './eventually.js';

interface Received {
  readonly method: string;
  readonly url: URL;
  readonly headers: http.IncomingHttpHeaders;
  readonly body: string;
  readonly status: number | null;
}

const TIMEOUT_MS = 90_000;

/** An HTTP server for `tepui notifications add NAME --webhook URL --after 1s`. */
export class WebhookReceiver {
  readonly requests: Received[] = [];
  /** The HTTP status of the server's answers. With null, it does not answer. */
  status: number | null = 200;
  url = '';
  private readonly server: http.Server = http.createServer((request, response) => {
    let body = '';
    request.setEncoding('utf8').on('data', (chunk: string) => (body += chunk));
    request.on('end', () => {
      const { status } = this;
      this.requests.push({
        method: request.method!,
        url: new URL(request.url!, this.url),
        headers: request.headers,
        body,
        status,
      });
      if (status !== null) response.writeHead(status, { location: '/elsewhere' }).end();
    });
  });

  static async start(host: string = '127.0.0.1'): Promise<WebhookReceiver> {
    const receiver = new WebhookReceiver();
    await once(receiver.server.listen(0, host), 'listening');
    receiver.url = `http://${host}:${(receiver.server.address() as AddressInfo).port}/secret-path`;
    return receiver;
  }

  /** The notifications that the server has answered with 200. */
  get messages(): NotificationMessage[] {
    return this.requests
      .filter(({ status }) => status === 200)
      .map(({ body }) => JSON.parse(body) as NotificationMessage);
  }

  /** Waits for a message whose text matches, such as `/^RESOLVED.*\[job-failed\]/m`. */
  message(pattern: RegExp): Promise<NotificationMessage> {
    return eventually(() => {
      const found = this.messages.find(({ text }) => pattern.test(text));
      assert.ok(found, `no ${pattern} in:\n${this.messages.map(({ text }) => text).join('\n\n')}`);
      return found;
    }, TIMEOUT_MS);
  }

  async stop(): Promise<void> {
    const closed = once(this.server.close(), 'close');
    this.server.closeAllConnections();
    await closed;
  }
}
