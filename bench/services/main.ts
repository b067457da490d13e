import fs from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { Command, InvalidArgumentError } from 'commander';
import { ServiceClient } from '../../test/unit/platform/orchestrator/support/service-client.js';
import { DevCluster, TEPUI } from '../../test/support/dev-cluster.js';
import { tepui } from '../../test/support/tepui-process.js';
import { dropNodeVariables } from '../support/environment.js';
import { NOMAD_VERSION, runBesideNomad } from '../support/nomad.js';
import { report } from '../support/report.js';
import { percentile } from '../support/statistics.js';
import { CHECK_SECONDS, measure, type Round, type Subject } from './rounds.js';

const FIGURES: Readonly<Record<keyof Round, string>> = {
  listeningMs: 'apply to a listening instance',
  healthyMs: 'apply to a healthy instance',
  replacedMs: 'SIGKILL to a listening replacement',
};

function count(text: string): number {
  if (!/^[1-9]\d{0,2}$/.test(text)) throw new InvalidArgumentError('a number from 1 to 999 is needed');
  return Number(text);
}

function subjectOf(cluster: DevCluster, client: ServiceClient, program: string): Subject {
  return {
    async apply(name, command) {
      const file = path.join(cluster.dir, 'service.json');
      const health = { path: '/', interval: CHECK_SECONDS };
      fs.writeFileSync(file, JSON.stringify({ name, command, ports: ['http'], health }));
      const { code, stderr } = await tepui(
        ['apply', '--masters', cluster.grpcAddresses.join(), '--detach', '-f', file],
        { program },
      );
      if (code !== 0) throw new Error(`tepui apply exited with ${code}: ${stderr}`);
    },
    isHealthy: async (name) => (await client.call('getService', { name })).service?.ready === 1,
    remove: (name) => client.remove(name),
  };
}

async function tepuiRounds(rounds: number, program: string): Promise<Round[]> {
  const cluster = await DevCluster.start({ masters: 1, agents: 2, program });
  const client = new ServiceClient(cluster.grpcAddresses);
  try {
    return await measure(subjectOf(cluster, client, program), rounds);
  } finally {
    client.operator.close();
    await cluster.stop();
  }
}

function nomadRounds(rounds: number): Round[] {
  const main = fileURLToPath(new URL('./nomad-main.js', import.meta.url));
  return JSON.parse(runBesideNomad(main, [String(rounds)])) as Round[];
}

function medians(rounds: readonly Round[]): Round {
  const of = (figure: keyof Round): number =>
    Math.round(
      percentile(
        rounds.map((one) => one[figure]),
        50,
      ),
    );
  return { listeningMs: of('listeningMs'), healthyMs: of('healthyMs'), replacedMs: of('replacedMs') };
}

const { rounds, nomad, compare, json } = new Command('npm run bench -- services')
  .description(
    'Starts a service and kills its instance, on one master with two agents and on Nomad, which needs root',
  )
  .option('--rounds <n>', 'services per product', count, 9)
  .option('--no-nomad', 'measure Tepui only')
  .option('--compare <program>', "also measure another release's bin/tepui")
  .option('--json', 'one JSON line', false)
  .parse()
  .opts<{ rounds: number; nomad: boolean; compare?: string; json: boolean }>();

dropNodeVariables();
const own = medians(await tepuiRounds(rounds, TEPUI));
const compared = compare === undefined ? null : medians(await tepuiRounds(rounds, path.resolve(compare)));
const peer = nomad ? medians(nomadRounds(rounds)) : null;
const lines = (Object.keys(FIGURES) as (keyof Round)[]).map(
  (figure) =>
    `${FIGURES[figure]}: ${own[figure]} ms` +
    (compared === null ? '' : `; ${compare}: ${compared[figure]} ms`) +
    (peer === null ? '' : `; Nomad ${NOMAD_VERSION}: ${peer[figure]} ms`),
);
report(
  [`medians of ${rounds} services, checked every ${CHECK_SECONDS} s`, ...lines],
  { rounds, tepui: own, compared, nomad: peer },
  json,
);
