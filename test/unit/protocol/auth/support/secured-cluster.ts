import { once } from 'node:events';
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { freePort, freePorts } from '../../../../../chaos/cluster/ports.js';
import { newToken, type Policy } from '../../../../../lib/protocol/auth/index.js';
import type { ConnectionOptions, Operator } from '../../../../../lib/client/index.js';
import { authService } from '../../../../../lib/protocol/wire/index.js';
import { authority, certificate, type Identity } from '../../../../support/certificates.js';
import { eventually } from '../../../../support/eventually.js';
import { filesContaining } from '../../../../support/file-search.js';
import { LoopbackCluster, type Role } from '../../../../support/loopback-cluster.js';
import { tepui, type Ending, type TepuiProcess } from '../../../../support/tepui-process.js';

export const TIMEOUT_MS = 60_000;

export interface HttpRequest {
  readonly method?: string;
  readonly token?: string | undefined;
  readonly headers?: Readonly<Record<string, string>>;
  /** The request's body. An object is sent as JSON. */
  readonly body?: object | string | undefined;
  readonly certificate?: Identity;
  /** The index of the master to send the request to. */
  readonly at?: number;
}

export interface HttpReply {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

/** Real masters with TLS from a CA of the test, each of which can be restarted with another configuration. */
export class SecuredCluster extends LoopbackCluster {
  readonly ca = authority('test-ca');
  readonly bootstrap = newToken();
  readonly grpc: readonly string[];
  readonly http: readonly string[];
  readonly admin: Operator;
  /** The `bin/tepui` of another release, by the id of the master or agent that is to run it. */
  readonly programs = new Map<string, string>();
  private readonly agent = new Agent({ keepAlive: true });
  readonly peers: readonly string[];

  private constructor(masters: number, firstPort: number) {
    super();
    const addresses = (n: number): string[] =>
      Array.from({ length: masters }, (_, i) => `127.0.0.1:${firstPort + 3 * i + n}`);
    this.grpc = addresses(0);
    this.http = addresses(1);
    this.peers = addresses(2);
    // Tasks of other users must reach their sandboxes.
    chmodSync(this.dir, 0o755);
    this.admin = this.operator(this.bootstrap.token);
  }

  static async create(masters: number): Promise<SecuredCluster> {
    return new SecuredCluster(masters, await freePort(3 * masters));
  }

  /**
   * Starts all masters with the further configuration keys in `more`. Its `auth` is added to the bootstrap token, and
   * `auth: null` turns authentication off.
   */
  async startMasters(
    more: { readonly auth?: object | null; readonly [key: string]: unknown } = {},
  ): Promise<void> {
    await Promise.all(this.grpc.map((_, i) => this.restart(i, more)));
  }

  /** Starts or restarts one master, and resolves once it is ready. */
  async restart(
    i: number,
    { auth = {}, ...more }: Parameters<SecuredCluster['startMasters']>[0] = {},
    env: Record<string, string> = {},
  ): Promise<void> {
    const process = await this.relaunch(
      'master',
      `m${i + 1}`,
      {
        listen: { grpc: this.grpc[i], http: this.http[i], peer: this.peers[i], zookeeper: 'off' },
        members: Object.fromEntries(this.peers.map((peer, n) => [`m${n + 1}`, peer])),
        ...(auth && { auth: { bootstrapToken: this.bootstrap.digest, ...auth } }),
        ...more,
      },
      env,
    );
    await eventually(
      async () => process.hasEnded || (await this.request('/readyz', { at: i })).status === 200,
      TIMEOUT_MS,
      'a ready master',
      // Poll slowly, because each poll costs the starting master a TLS handshake.
      200,
    );
    if (process.hasEnded) throw new Error(process.stderr);
  }

  async startAgent(env: Record<string, string> = {}, more: object = {}, id = 'a1'): Promise<void> {
    await this.relaunch(
      'agent',
      id,
      {
        masters: this.grpc,
        resources: { cpus: 8, mem: 4096, disk: 4096, ports: (await freePorts(30)).map(String) },
        ...more,
      },
      env,
    );
    await eventually(
      async () => (await this.admin.agents()).items.some(({ name }) => name === id),
      TIMEOUT_MS,
      'the agent',
    );
  }

  override stop(): Promise<void> {
    this.agent.destroy();
    return super.stop('SIGINT');
  }

  stderr(id: string): string {
    return this.processes.get(id)!.stderr;
  }

  log(id: string): string {
    return readFileSync(path.join(this.dataDir(id), 'log.jsonl'), 'utf8');
  }

  filesContaining(text: string, id: string): string[] {
    return filesContaining(this.dataDir(id), text);
  }

  /** Writes a file into the cluster's directory, and returns its path. */
  write(name: string, content: string | Buffer): string {
    const file = path.join(this.dir, name);
    writeFileSync(file, content);
    return file;
  }

  /** Issues a certificate for a master or an agent, or without `role` for a client. */
  certificateOf(name: string, role?: Role): Identity {
    const names = role === undefined ? [] : [`tepui://${role}/${name}`];
    return certificate(name, ['127.0.0.1', ...names], this.ca, 'test-ca');
  }

  connection(token: ConnectionOptions['token'], addresses = this.grpc): ConnectionOptions {
    return { addresses, tls: { ca: this.ca.cert.toString() }, token };
  }

  /** Returns a client with this token. It is closed with the cluster. */
  operator(token: ConnectionOptions['token'], more: Partial<ConnectionOptions> = {}): Operator {
    return this.connect({ ...this.connection(token), timeoutMs: TIMEOUT_MS, ...more });
  }

  async token(principal: string, policies: readonly string[], ttlMs = 0): Promise<string> {
    return (await this.admin.invoke(authService.methods.createToken, { principal, policies, ttl_ms: ttlMs }))
      .token;
  }

  async put(...policies: Policy[]): Promise<void> {
    await this.admin.invoke(authService.methods.putPolicies, { policies });
  }

  cli(token: string | null, ...args: string[]): Promise<Ending> {
    return this.cliWith({}, token, ...args);
  }

  cliWith(env: Readonly<Record<string, string>>, token: string | null, ...args: string[]): Promise<Ending> {
    const ca = this.write('ca.pem', this.ca.cert);
    return tepui(args, {
      env: {
        TEPUI_MASTERS: this.grpc.join(),
        TEPUI_TLS_CA: ca,
        TEPUI_TOKEN: token ?? '',
        TEPUI_TIMEOUT: '30',
        ...env,
      },
    });
  }

  /** Sends an HTTPS request to a master, and resolves when the response begins. */
  async open(route: string, options: HttpRequest = {}): Promise<IncomingMessage> {
    const {
      body,
      method = body === undefined ? 'GET' : 'POST',
      token,
      headers,
      certificate,
      at = 0,
    } = options;
    const sent = request(`https://${this.http[at]}${route}`, {
      method,
      ca: this.ca.cert,
      ...certificate,
      agent: this.agent,
      headers: {
        'content-type': 'application/json',
        ...(token !== undefined && { authorization: `Bearer ${token}` }),
        ...headers,
      },
    });
    sent.on('error', () => {});
    sent.end(typeof body === 'object' ? JSON.stringify(body) : body);
    try {
      return ((await once(sent, 'response')) as [IncomingMessage])[0];
    } catch (error) {
      // A master closes an idle connection after 5 s, which may be just as it is used again.
      const wasClosed = ['ECONNRESET', 'EPIPE'].includes((error as NodeJS.ErrnoException).code ?? '');
      if (sent.reusedSocket && wasClosed) return this.open(route, options);
      throw error;
    }
  }

  async request(route: string, options: HttpRequest = {}): Promise<HttpReply> {
    const response = await this.open(route, options);
    return { status: response.statusCode!, headers: response.headers, text: await text(response) };
  }

  private async relaunch(role: Role, id: string, config: object, env = {}): Promise<TepuiProcess> {
    await this.end(id);
    const { cert, key } = this.certificateOf(id, role);
    const tls = {
      cert: this.write(`${id}.pem`, cert),
      key: this.write(`${id}.key`, key),
      ca: this.write(`${id}-ca.pem`, this.ca.cert),
    };
    return this.launch(role, { id, tls, ...config }, { env, program: this.programs.get(id) });
  }
}

export function basic(principal: string, secret: string): string {
  return `Basic ${Buffer.from(`${principal}:${secret}`).toString('base64')}`;
}
