'use strict';
// Preloaded into masters, agents and task supervisors. Each of their threads listens on a Unix socket in $SOAK_PROBES, and
// answers a connection with its memory after a full garbage collection.
const childProcess = require('node:child_process');
const fs = require('node:fs');
const { Session } = require('node:inspector');
const { syncBuiltinESMExports } = require('node:module');
const net = require('node:net');
const { hostname } = require('node:os');
const path = require('node:path');
const { getHeapSpaceStatistics, writeHeapSnapshot } = require('node:v8');
const { isMainThread, threadId, workerData } = require('node:worker_threads');

const { SOAK_PROBES } = process.env;
const isSupervisor = (word) => /\/(holder|supervisor)\/main\.js$/.test(word);

function roleOfThread() {
  if (!isMainThread) return workerData?.frameworkId === undefined ? 'parser' : 'orchestrator';
  if (process.argv.some(isSupervisor)) return 'supervisor';
  const command = process.argv[2] === 'join' ? process.argv[3] : process.argv[2];
  return { init: 'master', master: 'master', agent: 'agent' }[command];
}

/** An agent gives its supervisor none of its environment. */
function passOnToSupervisor() {
  const { spawn } = childProcess;
  childProcess.spawn = (file, args, options) =>
    Array.isArray(args) && args.some(isSupervisor)
      ? spawn(file, ['--require', __filename, ...args], { ...options, env: { ...options.env, SOAK_PROBES } })
      : spawn(file, args, options);
  syncBuiltinESMExports();
}

function measure() {
  const { heapUsed, external, rss } = process.memoryUsage();
  // V8 goes on optimising code for hours.
  const code = getHeapSpaceStatistics().filter((space) => space.space_name.startsWith('code_'));
  const heap = code.reduce((rest, space) => rest - space.space_used_size, heapUsed);
  if (!isMainThread) return { heap, buffers: external };
  const count = (name) => fs.readdirSync(`/proc/self/${name}`).length;
  return { heap, buffers: external, rss, descriptors: count('fd'), threads: count('task') };
}

function listen(role) {
  const life = `${hostname()}-${role}-${process.pid}-${threadId}`;
  const server = net.createServer((socket) => {
    socket.on('error', () => {});
    const session = new Session();
    session.connect();
    session.post('HeapProfiler.collectGarbage', () =>
      // A session must not be closed from its own callback.
      setImmediate(() => {
        session.disconnect();
        const values = measure();
        if (fs.existsSync(path.join(SOAK_PROBES, 'snapshots')))
          writeHeapSnapshot(path.join(SOAK_PROBES, 'snapshots', `${life}-${Date.now()}.heapsnapshot`));
        socket.end(JSON.stringify({ subject: `${hostname()} ${role}`, life, values }));
      }),
    );
  });
  server.listen(path.join(SOAK_PROBES, `${life}.sock`)).unref();
}

const role = roleOfThread();
if (role === 'agent') passOnToSupervisor();
if (role !== undefined) listen(role);
