import assert from 'node:assert/strict';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { freeAddress, freePort } from '../../../../chaos/cluster/ports.js';
import { Program } from '../../../support/program.js';
import { SMALL_JVM } from '../../../support/real-zookeeper.js';
import { mavenJars } from '../../frameworks/install.js';

export const NAME_NODES = ['nn1', 'nn2'] as const;
export type NameNode = (typeof NAME_NODES)[number];

/** Maven would choose a jackson-core that is too old for Hadoop's jackson-databind, so the right one comes first. */
const JARS = ['com.fasterxml.jackson.core:jackson-core:2.12.7', 'org.apache.hadoop:hadoop-minicluster:3.4.1'];
const NAME_NODE = 'org.apache.hadoop.hdfs.server.namenode.NameNode';
const JOURNAL_NODE = 'org.apache.hadoop.hdfs.qjournal.server.JournalNode';
const CONTROLLER = 'org.apache.hadoop.hdfs.tools.DFSZKFailoverController';
const LOG4J = `log4j.rootLogger=INFO,out
log4j.appender.out=org.apache.log4j.ConsoleAppender
log4j.appender.out.layout=org.apache.log4j.SimpleLayout
`;

export interface HdfsOptions {
  /** The connect string, and the ACL of the znodes for the election. */
  readonly zookeeper: string;
  readonly acl: string;
  /** The flags of every JVM, and the further flags of each NameNode's failover controller (ZKFC). */
  readonly jvm: readonly string[];
  readonly controllerJvm: (id: NameNode) => readonly string[];
}

/** HDFS 3.4.1 on loopback, with a JournalNode, two NameNodes and their ZKFCs. Directories need no DataNode. */
export class Hdfs {
  readonly nameNodes: Map<NameNode, Program> = new Map();
  readonly controllers: Map<NameNode, Program> = new Map();
  private readonly directory: string;
  private readonly jars: readonly string[] = JARS.map((one) => `${mavenJars(one)}/*`);
  private readonly programs: Program[] = [];
  private jvm: readonly string[] = [];

  /** Downloads the software on first use. */
  constructor(directory: string) {
    this.directory = directory;
  }

  async start(options: HdfsOptions): Promise<void> {
    this.jvm = options.jvm;
    await this.configure(options);
    await this.java('nn1', [JOURNAL_NODE]).line(/IPC Server listener on \d+: starting/);
    const formats = [
      this.java('nn1', [NAME_NODE, '-format', '-nonInteractive']),
      this.java('nn1', [...options.controllerJvm('nn1'), CONTROLLER, '-formatZK', '-nonInteractive']),
    ];
    for (const format of formats) assert.equal(await format.exited, 0, format.tail);
    cpSync(path.join(this.directory, 'nn1/name'), path.join(this.directory, 'nn2/name'), { recursive: true });
    for (const id of NAME_NODES) {
      this.nameNodes.set(id, this.java(id, [NAME_NODE]));
      this.controllers.set(id, this.java(id, [...options.controllerJvm(id), CONTROLLER]));
    }
  }

  /** Starts a JVM with Hadoop and the configuration of one NameNode. */
  java(id: NameNode, args: readonly string[]): Program {
    const classPath = [path.join(this.directory, id), ...this.jars].join(':');
    const flags = [...SMALL_JVM, ...this.jvm, `-Djava.io.tmpdir=${this.directory}`, '-cp', classPath];
    const program = new Program('java', [...flags, ...args]);
    this.programs.push(program);
    return program;
  }

  async stop(): Promise<void> {
    for (const program of this.programs) await program.kill();
  }

  private async configure({ zookeeper, acl }: HdfsOptions): Promise<void> {
    const journal = await freeAddress();
    const shared: Record<string, string | number | boolean> = {
      'fs.defaultFS': 'hdfs://test',
      'hadoop.tmp.dir': this.directory,
      'ha.zookeeper.quorum': zookeeper,
      'ha.zookeeper.acl': acl,
      'ha.zookeeper.session-timeout.ms': 15_000,
      'dfs.nameservices': 'test',
      'dfs.ha.namenodes.test': NAME_NODES.join(),
      'dfs.ha.automatic-failover.enabled': true,
      // The JournalNode lets only one NameNode write.
      'dfs.ha.fencing.methods': 'shell(true)',
      'dfs.namenode.shared.edits.dir': `qjournal://${journal}/test`,
      'dfs.journalnode.rpc-address': journal,
      'dfs.journalnode.http-address': await freeAddress(),
      'dfs.journalnode.edits.dir': path.join(this.directory, 'journal'),
      'dfs.journalnode.enable.sync': false,
      'dfs.client.failover.proxy.provider.test':
        'org.apache.hadoop.hdfs.server.namenode.ha.ConfiguredFailoverProxyProvider',
      'dfs.client.failover.max.attempts': 200,
      'dfs.client.failover.sleep.max.millis': 1_000,
    };
    for (const id of NAME_NODES) {
      shared[`dfs.namenode.rpc-address.test.${id}`] = await freeAddress();
      shared[`dfs.namenode.http-address.test.${id}`] = await freeAddress();
      shared[`dfs.ha.zkfc.port.test.${id}`] = await freePort();
    }
    for (const id of NAME_NODES) {
      const home = path.join(this.directory, id);
      const own = { 'dfs.ha.namenode.id': id, 'dfs.namenode.name.dir': `file://${home}/name` };
      // The daemons look for their web pages on the class path.
      for (const name of ['hdfs', 'journal', 'static'])
        mkdirSync(path.join(home, 'webapps', name), { recursive: true });
      writeFileSync(path.join(home, 'log4j.properties'), LOG4J);
      for (const file of ['core-site.xml', 'hdfs-site.xml'])
        writeFileSync(path.join(home, file), xml({ ...shared, ...own }));
    }
  }
}

function xml(properties: Readonly<Record<string, string | number | boolean>>): string {
  const all = Object.entries(properties).map(
    ([name, value]) => `<property><name>${name}</name><value>${value}</value></property>\n`,
  );
  return `<configuration>\n${all.join('')}</configuration>\n`;
}
