// Requests per second through `tepui lb` with its log and metrics, beside a hand-written HAProxy that logs to a file. Needs Debian.
import { readFileSync, truncateSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { Command } from 'commander';
import { freePort } from '../../chaos/cluster/ports.js';
import { wholeNumber } from '../../lib/interfaces/cli/index.js';
import { runTool } from '../../lib/base/tools/index.js';
import { discoveryService } from '../../lib/protocol/wire/index.js';
import { debianPackages } from '../../test/support/debian-packages.js';
import { DevCluster } from '../../test/support/dev-cluster.js';
import { eventually } from '../../test/support/eventually.js';
import { httpGet } from '../../test/support/http-get.js';
import { Program } from '../../test/support/program.js';
import { TepuiProcess } from '../../test/support/tepui-process.js';
import { report } from '../support/report.js';
import { percentile, round } from '../support/statistics.js';

const { seconds, runs, connections, haproxy, json } = new Command('npm run bench -- balancer')
  .option('--seconds <n>', 'the length of each run', (text) => wholeNumber('--seconds', text, 1), 5)
  .option('--runs <n>', 'runs through each load balancer', (text) => wholeNumber('--runs', text, 1), 7)
  .option('--connections <n>', 'kept-alive connections', (text) => wholeNumber('--connections', text, 1), 64)
  .option('--haproxy <program>', 'for both load balancers', '/usr/sbin/haproxy')
  .option('--json', 'print JSON')
  .parse()
  .opts<{ seconds: number; runs: number; connections: number; haproxy: string; json?: boolean }>();

const HOST = 'shop.test';
const TIMEOUT_MS = 60_000;
const DEFAULTS = `defaults
  mode http
  timeout connect 1s
  timeout client 5m
  timeout server 5m
`;
/** The application is as cheap as can be, so that it hides no cost of a load balancer. */
const APPLICATION = `${DEFAULTS}global
  nbthread 1
frontend application
  bind "127.0.0.1:$PORT"
  http-request return status 200 content-type text/plain string hello
`;

function handWritten(port: number, server: string): string {
  return `${DEFAULTS}frontend site
  bind 127.0.0.1:${port}
  log stdout format raw local0
  option httplog
  use_backend shop if { hdr(host) -i ${HOST} }
backend shop
  option forwardfor
  http-request set-header X-Forwarded-Proto http
  server one ${server} check
`;
}

async function load(port: number, forSeconds: number): Promise<{ requests: number; perSecond: number }> {
  const flags = [
    '-t1',
    `-c${connections}`,
    `-d${forSeconds}`,
    '-H',
    `Host: ${HOST}`,
    '-H',
    'User-Agent: wrk',
  ];
  const limits = { timeoutMs: forSeconds * 1000 + TIMEOUT_MS };
  const output = String(await runTool('wrk', [...flags, `http://127.0.0.1:${port}/cart?item=1`], limits));
  if (/Non-2xx|Socket errors/.test(output)) throw new Error(`requests failed:\n${output}`);
  return {
    requests: Number(/(\d+) requests in/.exec(output)![1]),
    perSecond: Number(/Requests\/sec:\s*(\S+)/.exec(output)![1]),
  };
}

/** Resolves with its address. */
async function startApplication({ dir, operator }: DevCluster): Promise<string> {
  const file = path.join(dir, 'application.cfg');
  writeFileSync(file, APPLICATION);
  const ports = [{ name: 'http', lb: { hosts: [HOST] } }];
  await operator.services.apply([
    {
      name: 'shop',
      command: [haproxy, '-f', file],
      mem: 256,
      limits: { cpus: 'unlimited' },
      ports,
      ready: { path: '/' },
    },
  ]);
  const find = async () =>
    (await operator.invoke(discoveryService.methods.list, {})).services[0]?.instances.find(
      ({ ready }) => ready,
    );
  const instance = await eventually(find, TIMEOUT_MS, 'the application', 200);
  return `${instance.address}:${instance.ports['http']}`;
}

async function measure(cluster: DevCluster, started: Program[]): Promise<void> {
  const port = await freePort(3);
  const [config, log] = [path.join(cluster.dir, 'hand.cfg'), path.join(cluster.dir, 'hand.log')];
  writeFileSync(config, handWritten(port + 2, await startApplication(cluster)));
  const flags = [
    '--on-demand',
    '--listen',
    `127.0.0.1:${port}`,
    '--https-port',
    String(port + 1),
    '--haproxy',
    haproxy,
  ];
  const lb = new TepuiProcess(['lb', ...flags, '--state-file', path.join(cluster.dir, 'routes')], {
    env: cluster.env,
  });
  started.push(lb, new Program('sh', ['-c', 'exec "$0" -f "$1" >> "$2"', haproxy, config, log]));
  await lb.line(/1 ready/);
  const sides = [port, port + 2].map((one) => ({ port: one, rates: [] as number[], requests: 0, logged: 0 }));
  const [tepui, byHand] = [sides[0]!, sides[1]!];
  for (const side of sides) side.requests += (await load(side.port, 1)).requests;
  for (let run = 0; run < runs; run++) {
    // They take turns at going first, so that both meet the same load.
    for (const side of run % 2 === 0 ? sides : sides.toReversed()) {
      const { requests, perSecond } = await load(side.port, seconds);
      side.requests += requests;
      side.rates.push(perSecond);
    }
    byHand.logged += readFileSync(log, 'latin1').split('\n').length - 1;
    truncateSync(log);
  }
  const metrics = await httpGet(`http://${cluster.announcement.masters[0]!.http}/metrics`);
  tepui.logged = Number(/^tepui_route_requests_total.*"2xx"\} (\S+)/m.exec(metrics)![1]);
  const summary = ({ rates, requests, logged }: typeof tepui) => ({
    requestsPerSecond: Math.round(percentile(rates, 50)),
    loggedPercent: round((100 * logged) / requests),
  });
  const ratios = tepui.rates.map((rate, i) => round(rate / byHand.rates[i]!, 3));
  const result = { tepui: summary(tepui), byHand: summary(byHand), ratio: percentile(ratios, 50), ratios };
  const lines = Object.entries({ 'tepui lb': result.tepui, 'by hand': result.byHand }).map(
    ([name, one]) => `${name}: ${one.requestsPerSecond} requests/s, ${one.loggedPercent} % of them logged`,
  );
  report([...lines, `median ratio: ${result.ratio}, of ${ratios.join(', ')}`], result, json === true);
}

debianPackages('haproxy', 'wrk');
const cluster = await DevCluster.start({ masters: 1, agents: 1 });
const started: Program[] = [];
try {
  await measure(cluster, started);
} finally {
  await Promise.all(started.map((one) => one.end()));
  await cluster.stop();
}
