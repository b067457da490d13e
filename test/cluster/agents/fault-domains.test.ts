// Tags: slow
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { stringify } from 'yaml';
import { Framework, type FrameworkOptions, type Offer } from '../../../lib/client/index.js';
import { eventually } from '../../support/eventually.js';
import { LoneMaster } from '../../support/lone-master.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TepuiProcess } from '../../support/tepui-process.js';

const TIMEOUT_MS = 60_000;

describe('a master and agents with fault domains', function () {
  this.timeout(300_000);
  it('offer each agent only to frameworks whose region, constraints and minimum it meets', async () => {
    const directory = tempDirectory();
    const master = await LoneMaster.in(directory.path);
    const agents: TepuiProcess[] = [];
    const frameworks: Framework[] = [];
    const startAgent = (id: string, region: string, zone: string, cpus: number): void => {
      const file = path.join(directory.path, `${id}.yaml`);
      const base = {
        id,
        hostname: id,
        dataDir: path.join(directory.path, id),
        masters: [master.address],
        listen: { http: 'off' },
      };
      fs.writeFileSync(file, stringify({ ...base, resources: { cpus }, domain: { region, zone } }));
      agents.push(new TepuiProcess(['agent', '--config', file]));
    };
    const subscribe = async (name: string, options: Partial<FrameworkOptions>): Promise<string[]> => {
      const seen: string[] = [];
      const offers = (list: readonly Offer[]): void => {
        for (const { hostname, domain } of list) seen.push(`${hostname} ${domain?.fault_domain?.zone.name}`);
      };
      const framework = new Framework({
        addresses: [master.address],
        name,
        handlers: { offers },
        ...options,
      });
      frameworks.push(framework);
      await framework.start();
      return seen;
    };
    try {
      fs.appendFileSync(
        path.join(directory.path, 'm1.yaml'),
        stringify({ domain: { region: 'east', zone: 'z0' } }),
      );
      await master.start();
      const constraint = {
        selector: { pseudoattribute_type: 'ZONE' },
        predicate: { text_matches: { regex: 'z[01]' } },
      } as const;
      const picky = await subscribe('picky', {
        roles: ['a'],
        offerConstraints: { role_constraints: { a: { groups: [{ attribute_constraints: [constraint] }] } } },
        offerFilters: {
          a: { min_allocatable_resources: { quantities: [{ quantities: { cpus: { value: 2 } } }] } },
        },
      });
      // `picky` is asked first: it holds no more, and its role has the first name.
      const rest = await subscribe('rest', { roles: ['b'], regionAware: true });
      startAgent('far', 'west', 'z1', 2);
      startAgent('other-zone', 'east', 'z2', 2);
      startAgent('small', 'east', 'z1', 1);
      await eventually(() => new Set([...picky, ...rest]).size >= 3, TIMEOUT_MS);
      startAgent('fits', 'east', 'z1', 2);
      await eventually(() => picky.length > 0, TIMEOUT_MS);
      assert.deepEqual(
        [[...new Set(picky)], [...new Set(rest)].sort()],
        [['fits z1'], ['far z1', 'other-zone z2', 'small z1']],
      );
    } finally {
      for (const framework of frameworks) await framework.close();
      for (const agent of agents) await agent.end('SIGINT');
      await master.end();
      directory.remove();
    }
  });
});
