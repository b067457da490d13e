import assert from 'node:assert/strict';
import fc from 'fast-check';
import type { NodeId } from '../../../../../lib/base/primitives/index.js';
import { EXECUTOR_TIMING } from '../../../../../lib/agent/tasks/executors/types.js';
import { LOG_SETTINGS, SANDBOX_SETTINGS } from '../../../../../lib/agent/tasks/logs/settings.js';
import { FETCHER_LIMITS } from '../../../../../lib/agent/tasks/fetcher/limits.js';
import { CONTAINER_SETTINGS } from '../../../../../lib/agent/common/container-settings.js';
import { ISOLATION_SETTINGS } from '../../../../../lib/agent/tasks/isolation/settings.js';
import { defaultBudgetMb } from '../../../../../lib/programs/node/config/memory.js';
import { agentSchema } from '../../../../../lib/programs/node/config/agent-schema.js';
import { masterSchema } from '../../../../../lib/programs/node/config/master-schema.js';
import { ticksOf } from '../../../../../lib/programs/node/config/timing.js';
import { checkConfig } from '../../../../../lib/consensus/raft/config.js';
import { RAFT_DEFAULTS } from '../../../../../lib/consensus/raft/index.js';

const MASTER = { id: 'm1', dataDir: '/data', members: { m1: 'h1:5070', m2: 'h2:5070' } };
const AGENT = { id: 'a1', dataDir: '/data', masters: ['h1:5060'] };

/** Paths and messages of what is wrong; empty when nothing is. */
function wrong(change: object, schema: typeof masterSchema | typeof agentSchema = masterSchema): string[] {
  const result = schema.safeParse({ ...(schema === masterSchema ? MASTER : AGENT), ...change });
  return (result.error?.issues ?? []).map(({ path, message }) => `${path.join('.')}: ${message}`);
}

describe("a master's configuration", () => {
  it('needs an id, a data directory and the members; the rest has defaults', () => {
    assert.deepEqual(masterSchema.parse(MASTER), {
      ...MASTER,
      listen: {},
      advertise: {},
      dns: {
        domains: ['tepui', 'mesos', 'consul'],
        ttlSeconds: 1,
        maxStaleSeconds: 30,
        clients: 'cluster',
        allow: [],
      },
      insecure: false,
      openListeners: [],
      localUsers: [],
      software: { maxMb: 8192, maxMbPerPrincipal: 2048, minFreeMb: 1024, keepUnusedMs: 7_200_000 },
      files: {
        maxFileMb: 4096,
        maxMb: 65_536,
        maxMbPerTeam: 16_384,
        minFreeMb: 1024,
        leaseMs: 86_400_000,
        graceMs: 3_600_000,
      },
      audit: { maxChanges: 10_000, maxRefusals: 1_000 },
      limits: {
        callsPerSecond: 1_000,
        frameworkCallsPerSecond: 20_000,
        openCalls: 2_000,
        requestBytes: 16 << 20,
        bytesPerSecond: 64 << 20,
        badCredentialsPerSecond: 100,
        principals: {},
      },
      membersOnly: false,
      timing: { tickMs: 20, heartbeatMs: 100, electionMs: 400, agentTimeoutMs: 15_000 },
      uids: { first: 2_100_000_000, count: 40_000_000 },
      zookeeper: {
        minSessionTimeoutMs: 4_000,
        maxSessionTimeoutMs: 40_000,
        maxRequestBytes: 1_048_575,
        containerCheckIntervalMs: 5_000,
        emptyContainerMs: 60_000,
        listClientAddresses: false,
        ensembleNames: [],
        maxConnections: 0,
        maxConnectionsPerAddress: 60,
        readOnly: false,
        requireCertificate: false,
        words: ['conf', 'envi', 'isro', 'mntr', 'ruok', 'srvr'],
        saslUsers: {},
        superUsers: [],
        saslSuper: false,
        digestUsers: [],
        requireLogin: [],
        portUnification: false,
      },
      http: { open: false, allowedHosts: [], jsonp: false },
      mesos: {
        offerTimeoutMs: 30_000,
        minAllocatableResources: 'cpus:0.01|mem:32',
        filterGpuResources: true,
        fairSharingExcludedResources: [],
      },
      memoryBudgetMb: defaultBudgetMb(),
      hostHealth: { maxShareOut: 0.5 },
      logRotation: { maxFileMb: 50, maxFiles: 5 },
      logLevel: 'info',
    });
  });

  it('takes a znode path as mesos.zkPath, and no URL, root or reserved path', () => {
    assert.deepEqual(wrong({ mesos: { zkPath: '/clusters/one' } }), []);
    for (const zkPath of ['zk://h1:2181/mesos', 'mesos', '/mesos/', '/', '/zookeeper/quota']) {
      assert.match(wrong({ mesos: { zkPath } }).join('\n'), /^mesos\.zkPath: must [^\n]*$/, zkPath);
    }
  });

  it('takes bare host names as http.allowedHosts', () => {
    assert.deepEqual(wrong({ http: { allowedHosts: ['mesos.example.org', '10.0.0.1', '[::1]'] } }), []);
    for (const name of ['http://h1', 'h1:5050', '*']) {
      assert.match(
        wrong({ http: { allowedHosts: [name] } }).join(),
        /without scheme, port or wildcard/,
        name,
      );
    }
  });

  it('keeps the other values of a group of which it names one', () => {
    const { timing } = masterSchema.parse({ ...MASTER, timing: { agentTimeoutMs: 5000 } });
    assert.deepEqual(timing, { tickMs: 20, heartbeatMs: 100, electionMs: 400, agentTimeoutMs: 5000 });
  });

  it('may listen at port 0, but not advertise it', () => {
    assert.deepEqual(wrong({ listen: { grpc: '127.0.0.1:0' } }), []);
    assert.deepEqual(wrong({ advertise: { grpc: 'h:0' } }), [
      'advertise.grpc: has port 0, which nobody can connect to',
    ]);
  });

  it('has IPv6 addresses in brackets', () => {
    assert.deepEqual(wrong({ listen: { grpc: '[::1]:5060' } }), []);
    assert.deepEqual(wrong({ listen: { grpc: '::1:5060' } }), ['listen.grpc: must be host:port']);
    assert.deepEqual(wrong({ listen: { grpc: 'off' } }), ['listen.grpc: must be host:port']);
  });

  it('names all three files of TLS or none', () => {
    assert.deepEqual(
      wrong({ tls: { cert: 'c.pem' } }).map((text) => text.replace(/: .*/, '')),
      ['tls.key', 'tls.ca'],
    );
  });

  it('is told of every relation that does not hold, not only of the first', () => {
    assert.deepEqual(wrong({ id: 'm9', timing: { tickMs: 1000, heartbeatMs: 999, electionMs: 1000 } }), [
      'members: must name this member too, m9',
      'timing.heartbeatMs: 999 is below tickMs, 1000',
      'timing.electionMs: 1000 is below 2997, 3 times heartbeatMs (999)',
    ]);
  });
});

describe('an election timeout', () => {
  it('may be three heartbeats and no less', () => {
    assert.deepEqual(wrong({ timing: { leaseMs: 400 } }), []);
    assert.deepEqual(wrong({ timing: { leaseMs: 401 } }), [
      'timing.leaseMs: 401 is above electionMs (400): every failover would wait for it',
    ]);
    assert.deepEqual(wrong({ timing: { heartbeatMs: 100, electionMs: 300 } }), []);
    assert.deepEqual(wrong({ timing: { heartbeatMs: 100, electionMs: 299 } }), [
      'timing.electionMs: 299 is below 300, 3 times heartbeatMs (100)',
    ]);
  });

  it('is rounded up to ticks, and heartbeats down: three of them still fit', () => {
    const timing = { tickMs: 20, heartbeatMs: 50, electionMs: 150, agentTimeoutMs: 15_000 };
    assert.deepEqual(wrong({ timing }), []);
    assert.deepEqual(ticksOf(timing), { heartbeatTicks: 2, electionTicks: 8 });
  });

  it('is at most a quarter of the shortest session of a ZooKeeper client, unless there are none', () => {
    const timing = { electionMs: 1_001 };
    assert.deepEqual(wrong({ timing }), [
      'zookeeper.minSessionTimeoutMs: 4000 is below 4004, 4 times timing.electionMs (1001): raise it, or lower timing.electionMs to 1000',
    ]);
    assert.deepEqual(wrong({ timing, zookeeper: { minSessionTimeoutMs: 4_004 } }), []);
    assert.deepEqual(wrong({ timing, listen: { zookeeper: 'off' } }), []);
  });

  it('that the schema lets pass is one that the core takes, however the ticks divide it', () => {
    const drawn = fc.record({
      tickMs: fc.integer({ min: 5, max: 1000 }),
      heartbeats: fc.nat(8999),
      elections: fc.nat(30),
    });
    fc.assert(
      fc.property(drawn, ({ tickMs, heartbeats, elections }) => {
        const heartbeatMs = Math.max(17, tickMs) + heartbeats;
        const timing = {
          tickMs,
          heartbeatMs,
          electionMs: 3 * heartbeatMs + elections,
          agentTimeoutMs: 15_000,
        };
        assert.deepEqual(wrong({ timing, listen: { zookeeper: 'off' } }), []);
        const core = { ...RAFT_DEFAULTS, id: 'm1@00' as NodeId, random: { uint32: () => 0 }, applied: 0 };
        checkConfig({ ...core, ...ticksOf(timing) });
      }),
    );
  });
});

describe("an agent's configuration", () => {
  it("needs an id, a directory and a master; by default the agent offers the host's resources", () => {
    assert.deepEqual(agentSchema.parse(AGENT), {
      ...AGENT,
      network: { enabled: true, openFirewall: false },
      resources: {},
      attributes: {},
      listen: {},
      http: { open: false, allowedHosts: [] },
      logs: LOG_SETTINGS,
      sandboxes: SANDBOX_SETTINGS,
      diskPressure: {},
      eviction: { enabled: false },
      systemReserved: { memMb: 512, diskMb: 0 },
      shutdownTimeoutMs: 90_000,
      startTimeoutMs: 300_000,
      volumes: { private: true, trashMs: 7 * 86_400_000 },
      dns: { domains: ['tepui', 'mesos', 'consul'], ttlSeconds: 1, allow: [] },
      executors: EXECUTOR_TIMING,
      fetcher: FETCHER_LIMITS,
      isolation: Object.fromEntries(Object.entries(ISOLATION_SETTINGS).filter(([key]) => key !== 'enforce')),
      containers: CONTAINER_SETTINGS,
      healthChecks: {},
      logRotation: { maxFileMb: 50, maxFiles: 5 },
      logLevel: 'info',
    });
  });

  it('may offer no disk, but no CPU or memory it may not', () => {
    assert.deepEqual(wrong({ resources: { disk: 0 } }, agentSchema), []);
    const refused = wrong({ resources: { cpus: 0, mem: 0 } }, agentSchema);
    assert.deepEqual(
      refused.map((text) => text.replace(/: .*/, '')),
      ['resources.cpus', 'resources.mem'],
    );
  });
});
