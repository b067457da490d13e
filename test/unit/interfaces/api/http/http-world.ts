import { request as plainRequest, type IncomingHttpHeaders, type RequestOptions } from 'node:http';
import { request as tlsRequest } from 'node:https';
import { connect } from 'node:net';
import { HttpListener, type HttpListenerOptions } from '../../../../../lib/interfaces/api/index.js';
import { SeededRandom } from '../../../../../lib/base/primitives/index.js';
import { createMaster } from '../../../../../lib/cluster/master/index.js';
import { DEFAULT_LIMITS } from '../../../../../lib/consensus/state/index.js';
import { quiet } from '../../../../support/quiet.js';
import type { ListenerWorld } from '../../../cluster/zookeeper/listener-world.js';

export interface Reply {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

/** The HTTP listener in front of the member of a world. */
export class HttpWorld {
  private readonly listener: HttpListener;
  port = 0;

  private constructor(listener: HttpListener) {
    this.listener = listener;
  }

  static async open(world: ListenerWorld, options: Partial<HttpListenerOptions> = {}): Promise<HttpWorld> {
    const { member: replica } = world.process;
    const { time } = world.group;
    const context = { replica, clock: time, timers: time, random: new SeededRandom(1), logger: quiet };
    const { mesos, operator } = createMaster({ ...context, stateLimits: DEFAULT_LIMITS });
    const sources = { replica, zookeeper: world.listener.source, mesos, operator };
    const place = { host: '127.0.0.1', port: 0, tls: null, logger: quiet };
    const access = { loopback: true, open: false, allowedHosts: [] };
    const http = new HttpWorld(new HttpListener({ ...place, ...sources, access, ...options }));
    http.port = await http.listener.start();
    return http;
  }

  close(): Promise<void> {
    return this.listener.stop();
  }

  async get(path: string): Promise<Reply> {
    return this.ask('GET', path);
  }

  ask(method: string, path: string, ca?: Buffer): Promise<Reply> {
    const options: RequestOptions = { host: '127.0.0.1', port: this.port, method, path, agent: false };
    return new Promise((resolve, reject) => {
      const request = ca === undefined ? plainRequest(options) : tlsRequest({ ...options, ca });
      request.once('error', reject);
      request.once('response', (response) => {
        let text = '';
        response.on('data', (chunk: Buffer) => (text += chunk.toString()));
        response.on('error', reject);
        response.on('end', () => {
          resolve({ status: response.statusCode ?? 0, headers: response.headers, text });
        });
      });
      request.end();
    });
  }

  /** Asks for one page so many times in one packet; resolves with all that is answered. */
  async askAtOnce(path: string, times: number): Promise<string> {
    const socket = connect(this.port, '127.0.0.1');
    const request = (more: string): string => `GET ${path} HTTP/1.1\r\nhost: localhost\r\n${more}\r\n`;
    socket.write(request('').repeat(times - 1) + request('connection: close\r\n'));
    let text = '';
    for await (const chunk of socket) text += String(chunk);
    return text;
  }

  async command(name: string): Promise<Record<string, unknown>> {
    const { status, headers, text } = await this.get(`/commands/${name}`);
    if (status !== 200 || headers['content-type'] !== 'application/json')
      throw new Error(`${status} ${text}`);
    return JSON.parse(text) as Record<string, unknown>;
  }
}
