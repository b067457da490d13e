import { createHash } from 'node:crypto';
import { once } from 'node:events';
import http2 from 'node:http2';
import { freeAddress } from '../../../../chaos/cluster/ports.js';
import { newToken } from '../../../../lib/protocol/auth/index.js';
import { GrpcChannel, channelCredentials } from '../../../../lib/protocol/net/index.js';
import { authService, filesService, type Given, type Unary } from '../../../../lib/protocol/wire/index.js';
import { LoneMaster } from '../../../support/lone-master.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { MEMBERS, MIB, teamPolicy, type Member } from './trial.js';

/** The size to which the state of a `SharedMaster` may grow. */
export const BUDGET_MB = 48;

/** A master's process with a small memory budget, and clients that repeat no call. */
export class SharedMaster {
  readonly tokens = new Map<Member | 'admin', string>();
  master!: LoneMaster;
  http!: string;
  private readonly directory = tempDirectory();
  private readonly channels = new Map<string, GrpcChannel>();
  private readonly sessions: http2.ClientHttp2Session[] = [];
  private rounds = 0;

  async start(config: object = {}, { secured = true } = {}): Promise<void> {
    const { token, digest } = newToken();
    if (secured) this.tokens.set('admin', token);
    this.http = await freeAddress();
    const auth = secured && { auth: { bootstrapToken: digest } };
    const limits = { callsPerSecond: 100_000, bytesPerSecond: 2 ** 30 };
    const whole = { ...auth, memoryBudgetMb: 64, limits, ...config };
    this.master = await LoneMaster.in(this.directory.path, whole, {
      http: this.http,
      ...(secured && { token }),
    });
    await this.master.start();
  }

  /** Moves the members to new teams, which hold nothing yet. */
  async newTeams(): Promise<void> {
    const round = ++this.rounds;
    const policies = [teamPolicy(`shop${round}`), teamPolicy(`bank${round}`)];
    await this.call('admin', authService.methods.putPolicies, { policies });
    for (const member of MEMBERS) {
      const request = {
        principal: `${member}${round}`,
        policies: [policies[member === 'bob' ? 1 : 0]!.name],
      };
      this.tokens.set(member, (await this.call('admin', authService.methods.createToken, request)).token);
    }
  }

  call<Request, Reply>(
    member: Member | 'admin',
    method: Unary<Request, Reply>,
    request: Given<Request>,
  ): Promise<Reply> {
    const token = this.tokens.get(member) ?? '';
    const authorization = token === '' ? undefined : () => `Bearer ${token}`;
    const channel =
      this.channels.get(token) ??
      new GrpcChannel(this.master.address, { credentials: channelCredentials(null, false), authorization });
    this.channels.set(token, channel);
    return channel.call(method, request as Request);
  }

  async upload(member: Member, data: Buffer): Promise<{ sha256: string; size: number }> {
    const file = { sha256: createHash('sha256').update(data).digest('hex'), size: data.length };
    for (let [offset, complete] = [0, false]; !complete;)
      ({ offset, complete } = await this.call(member, filesService.methods.writeFile, {
        ...file,
        offset,
        data: data.subarray(offset, offset + MIB),
      }));
    return file;
  }

  /** Opens a connection on which the master may send headers, but no byte of a reply. */
  deafConnection(): http2.ClientHttp2Session {
    const session = http2.connect(`http://${this.master.address}`, { settings: { initialWindowSize: 0 } });
    this.sessions.push(session.on('error', () => {}));
    return session;
  }

  /** Sends a request on a `deafConnection`, and resolves with whether the master has begun a reply, and not refused it. */
  async askDeafly(
    session: http2.ClientHttp2Session,
    member: Member,
    path: string,
    request: Uint8Array,
  ): Promise<boolean> {
    const token = this.tokens.get(member);
    const stream = session.request({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      ...(token !== undefined && { authorization: `Bearer ${token}` }),
    });
    const head = Buffer.alloc(5);
    head.writeUInt32BE(request.length, 1);
    stream.on('error', () => {}).end(Buffer.concat([head, request]));
    const [headers] = (await Promise.race([once(stream, 'response'), once(stream, 'close')]).catch(
      () => [],
    )) as [http2.IncomingHttpHeaders?];
    return headers !== undefined && headers['grpc-status'] === undefined;
  }

  hangUp(): void {
    for (const session of this.sessions.splice(0)) session.destroy();
  }

  async stop(): Promise<void> {
    this.hangUp();
    for (const channel of this.channels.values()) channel.close();
    await this.master.end();
    this.directory.remove();
  }
}
