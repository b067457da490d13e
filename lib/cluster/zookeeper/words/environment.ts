import { arch, EOL, freemem, homedir, hostname, release, tmpdir, totalmem, type, userInfo } from 'node:os';
import { delimiter, sep } from 'node:path';
import process from 'node:process';
import { MEGABYTE, orElse } from '../../../base/primitives/index.js';
import { readConfigText, serverNumber } from '../../../consensus/state/index.js';
import { version } from './format.js';
import type { WordSource } from './types.js';

/** Returns the values for `envi` under ZooKeeper's names, leaving out those that apply only to Java. */
export function environmentOf(source: WordSource): Readonly<Record<string, string>> {
  return {
    'zookeeper.version': version(source),
    'host.name': hostname(),
    ...systemOf(),
    'os.memory.free': `${Math.floor(freemem() / MEGABYTE)}MB`,
    'os.memory.max': `${Math.floor(totalmem() / MEGABYTE)}MB`,
    'os.memory.total': `${Math.floor(process.memoryUsage.rss() / MEGABYTE)}MB`,
  };
}

/** Returns the Java system properties that also apply to Node, and the versions of V8, libuv and OpenSSL. */
export function propertiesOf(): Readonly<Record<string, string>> {
  const { v8, uv, openssl } = process.versions;
  return {
    ...systemOf(),
    'file.encoding': 'UTF-8',
    'file.separator': sep,
    'path.separator': delimiter,
    'line.separator': EOL,
    'v8.version': v8,
    'uv.version': uv,
    'openssl.version': openssl,
  };
}

function systemOf(): Readonly<Record<string, string>> {
  return {
    'node.version': process.version,
    'java.io.tmpdir': tmpdir(),
    'os.name': type(),
    'os.arch': arch(),
    'os.version': release(),
    'user.name': orElse('?', () => userInfo().username),
    'user.home': orElse('?', homedir),
    'user.dir': process.cwd(),
  };
}

export function envi(source: WordSource): string {
  return `Environment:\n${lines(environmentOf(source))}`;
}

export function conf({ settings, ports, dataDir, dataBytes, replica }: WordSource): string {
  const { minTimeoutMs, maxTimeoutMs, connections, perAddress } = settings;
  const size = dataBytes();
  const { plain, secure } = ports();
  const { self, voter } = replica.status();
  const peerPort = self.listeners.peer?.replace(/^.*:/, '') ?? -1;
  const values = lines({
    clientPort: plain ?? -1,
    secureClientPort: secure ?? -1,
    dataDir,
    dataDirSize: size,
    dataLogDir: dataDir,
    dataLogSize: size,
    maxClientCnxns: perAddress,
    maxCnxns: connections,
    minSessionTimeout: minTimeoutMs,
    maxSessionTimeout: maxTimeoutMs,
    serverId: serverNumber(replica.memberId),
    electionPort: peerPort,
    quorumPort: peerPort,
    peerType: voter ? 0 : 1,
  });
  // As in ZooKeeper, the last line has no trailing newline.
  return `${values}membership: \n${readConfigText(replica.stateMachine.tree)}`;
}

/** Answers `dirs`. Both sizes are the same, because the log and the state share one data directory. */
export function dirs({ dataBytes }: WordSource): string {
  const size = dataBytes();
  return `datadir_size: ${size}\nlogdir_size: ${size}\n`;
}

function lines(values: Readonly<Record<string, string | number>>): string {
  return Object.entries(values)
    .map(([key, value]) => `${key}=${value}\n`)
    .join('');
}
