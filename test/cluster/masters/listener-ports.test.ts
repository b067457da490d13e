// Tags: slow
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { freePort } from '../../../chaos/cluster/ports.js';
import { authService } from '../../../lib/protocol/wire/index.js';
import { InitCluster } from '../../support/init-cluster.js';

describe('the ports that masters and agents do not advertise', function () {
  this.timeout(180_000);
  let cluster: InitCluster;
  before(() => (cluster = new InitCluster()));
  after(() => cluster.stop());

  it('cannot be published by a team, also while the agent is down', async () => {
    const [masterDns, agentDns, http, free] = [
      await freePort(),
      await freePort(),
      await freePort(),
      await freePort(),
    ];
    const set = (...settings: string[]): string[] => settings.flatMap((one) => ['--set', one]);
    const { ca, masters } = await cluster.init(
      ...set(
        `listen.dns=127.0.0.1:${masterDns}`,
        `listen.http=127.0.0.1:${http}`,
        `advertise.http=127.0.0.1:${await freePort()}`,
      ),
    );
    cluster.start('master', 'm1');
    await cluster.join('agent', 'a1', ...set(`listen.dns=127.0.0.1:${agentDns}`, 'dns.forwarders=[]'));
    cluster.start('agent', 'a1');
    await cluster.agentState('a1', 'registered');
    await cluster.end('a1');
    const { token } = await cluster.asAdmin((admin) =>
      admin.invoke(authService.methods.createToken, { principal: 'team', policies: ['operator'] }),
    );
    const team = cluster.connect({
      addresses: masters,
      token,
      tls: { ca: readFileSync(ca, 'utf8') },
      timeoutMs: 30_000,
    });
    const publish = (port: number): Promise<string> =>
      team.services
        .apply([
          {
            name: 'db',
            command: 'true',
            user: 'nobody',
            instances: 0,
            ports: [{ name: 'sql', lb: { mode: 'tcp', port } }],
          },
        ])
        .then(
          () => 'accepted',
          ({ message }: Error) => (message.includes(`port ${port} belongs to Tepui`) ? 'refused' : message),
        );
    assert.deepEqual(await Promise.all([masterDns, agentDns, http, free].map(publish)), [
      'refused',
      'refused',
      'refused',
      'accepted',
    ]);
  });
});
