import fs from 'node:fs';
import type { IncomingMessage } from 'node:http';
import https from 'node:https';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import type { AuthorizationRule } from '../../../../../lib/protocol/auth/index.js';
import { authService } from '../../../../../lib/protocol/wire/index.js';
import type { Finished } from '../../../interfaces/cli/harness.js';
import type { DevClusterOptions } from '../../../../support/dev-cluster.js';
import { VolumeCluster } from '../../../../support/volume-cluster.js';

/** One principal's commands, which run in this process, and its HTTP requests. */
export interface Actor {
  /** Runs a CLI command, and answers each of its prompts with yes. */
  readonly tries: (line: string) => Promise<Finished>;
  readonly succeeds: (line: string) => Promise<Finished>;
  /** Sends an HTTP request and returns the body. Rejects unless the status is 2xx. */
  readonly http: (method: string, route: string, body?: object) => Promise<string>;
}

/** A secure dev cluster with one master. */
export class TeamCluster extends VolumeCluster {
  private files = 0;

  protected override async setUp(options: DevClusterOptions): Promise<void> {
    await super.setUp({ masters: 1, agents: 1, secure: true, ...options });
    // Tasks of other users must reach their sandboxes.
    fs.chmodSync(this.dir, 0o755);
    fs.mkdirSync(this.content);
    fs.writeFileSync(path.join(this.content, 'line'), 'echo imported\n');
  }

  /** A directory to import. */
  get content(): string {
    return path.join(this.dir, 'content');
  }

  /** Returns an actor whose token has this principal and policy. With `rules`, it first stores the policy. */
  async actor(principal: string, policy: string, rules?: readonly AuthorizationRule[]): Promise<Actor> {
    const { putPolicies, createToken } = authService.methods;
    if (rules !== undefined) await this.operator.invoke(putPolicies, { policies: [{ name: policy, rules }] });
    const { token } = await this.operator.invoke(createToken, { principal, policies: [policy] });
    const withToken = (line: string): string => line.replace(/(?= -- )|$/, ` --token ${token}`);
    return {
      tries: (line) => this.tepui(withToken(line), 'yes'),
      succeeds: (line) => this.succeeds(withToken(line), 'yes'),
      http: (method, route, body) => this.request(token, method, route, body),
    };
  }

  /** Writes the specs to a file, and returns the command that applies them. */
  applying(...specs: readonly object[]): string {
    const file = path.join(this.dir, `specs-${this.files++}.yaml`);
    fs.writeFileSync(file, specs.map((one) => JSON.stringify(one)).join('\n---\n'));
    return `apply -f ${file}`;
  }

  private async request(token: string, method: string, route: string, body?: object): Promise<string> {
    const { masters, ca } = this.announcement;
    const json = body === undefined ? '' : JSON.stringify(body);
    const headers = {
      authorization: `Bearer ${token}`,
      'content-type': 'application/json',
      'content-length': Buffer.byteLength(json),
    };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const options = { method, headers, ca: fs.readFileSync(ca!), agent: false };
      https.request(`https://${masters[0]!.http}${route}`, options, resolve).on('error', reject).end(json);
    });
    const answer = await text(response);
    if (response.statusCode! >= 300) throw new Error(`${method} ${route}: ${response.statusCode} ${answer}`);
    return answer;
  }
}
