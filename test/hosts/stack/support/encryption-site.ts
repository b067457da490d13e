import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createSocket } from 'node:dgram';
import fs from 'node:fs';
import path from 'node:path';
import { encryptionService, type api } from '../../../../lib/protocol/wire/index.js';
import type { DaemonHost } from '../../../../chaos/hosts/server.js';
import { NetworkSite, startTepui, until } from '../../../support/network-site.js';

export const MARKER = 'confidential-marker';
/** The page that the servers send. It fills many packets, so it arrives only if the MTUs are right. */
export const PAGE: string = MARKER.repeat(3000);
const END_OF_CAPTURE = 'end-of-capture';

/** Hosts with a strict rp_filter, whose link a test can watch. */
export class EncryptionSite extends NetworkSite {
  override async bootHost(host: DaemonHost): Promise<void> {
    await super.bootHost(host);
    await host.sh('for one in /proc/sys/net/ipv4/conf/*/rp_filter; do echo 1 > $one; done');
  }

  /**
   * Returns a service that serves `PAGE` on `hostPort`. Its container port is SSH's, to show that only hosts' SSH
   * bypasses the tunnel.
   */
  server(name: string, host: DaemonHost, network: string, hostPort: number): object {
    const www = path.join(this.dir, 'www');
    fs.mkdirSync(www, { recursive: true });
    fs.writeFileSync(path.join(www, MARKER), PAGE);
    const port = network === 'host' ? hostPort : 22;
    return {
      name,
      network,
      command: `echo $$ >> ${this.dir}/${name}.pid; exec busybox httpd -f -p ${port} -h ${www}`,
      ports: [{ name: 'http', hostPort, ...(network !== 'host' && { containerPort: port }) }],
      constraints: [`hostname IS ${host.name}`],
    };
  }

  /** Returns one pid for each start of the service's instance. */
  pids(name: string): string[] {
    return fs
      .readFileSync(path.join(this.dir, `${name}.pid`), 'utf8')
      .trim()
      .split('\n');
  }

  /** Returns whether the host, or its instance of the service `inside`, gets the page. */
  async fetches(host: DaemonHost, target: string, inside?: string): Promise<boolean> {
    const enter = inside === undefined ? '' : `nsenter --net --mount --target ${this.pids(inside).at(-1)}`;
    return (await host.sh(`${enter} curl -s --noproxy '*' -m 3 http://${target}/${MARKER} || :`)) === PAGE;
  }

  /** Returns whether the marker crosses the hosts' link while `action` runs. */
  async leaks(action: () => Promise<unknown>): Promise<boolean> {
    const tcpdump = spawn('tcpdump', '-i hub -n -U --immediate-mode -B 8192 -s 2000 -Z root -w -'.split(' '));
    const socket = createSocket('udp4');
    let [packets, log] = ['', ''];
    tcpdump.stdout.on('data', (chunk: Buffer) => (packets += chunk.toString('latin1')));
    tcpdump.stderr.on('data', (chunk: Buffer) => (log += chunk.toString()));
    try {
      await until('tcpdump listens', () => log.includes('listening on'));
      await action();
      socket.send(END_OF_CAPTURE, 9, this.control.address);
      await until('the capture is complete', () => packets.includes(END_OF_CAPTURE));
    } finally {
      socket.close();
      tcpdump.kill();
      await once(tcpdump, 'close');
    }
    assert.match(log, /^0 packets dropped by kernel/m);
    return packets.includes(MARKER);
  }

  untilState({ name }: DaemonHost, state: string): Promise<api.AgentEncryption> {
    return until(`${name} is ${state}`, async () => {
      const { agents } = await this.operator.invoke(encryptionService.methods.getEncryption, {});
      return agents.find((one) => one.hostname === name && one.state === state);
    });
  }

  /** Runs a `tepui` command, and returns its output whether or not it succeeds. */
  async output(line: string): Promise<string> {
    const { stdout, stderr } = await startTepui(this.control, 'command', line.split(' ')).whenEnded;
    return stdout + stderr;
  }
}
