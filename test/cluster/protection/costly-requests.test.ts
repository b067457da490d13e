// Tags: slow
import assert from 'node:assert/strict';
import { orchestratorService } from '../../../lib/protocol/wire/index.js';
import { TIMEOUT_MS, SecuredCluster } from '../../unit/protocol/auth/support/secured-cluster.js';
import { eventually } from '../../support/eventually.js';
import { TEMPLATES, keys, specsOf } from './costly/bodies.js';
import {
  Sender,
  grpcRequests,
  httpRequests,
  listingRequests,
  mesosRequests,
  specRequests,
  type CostlyRequest,
} from './costly/requests.js';

const { apply } = orchestratorService.methods;
/** `DEPTH=4` also fills the lists further down. */
const DEPTH = Number(process.env['DEPTH'] ?? 2);

describe('a leader with the default timeouts', function () {
  this.timeout(1_200_000);
  let cluster: SecuredCluster;
  let leaderTerm: { leader: string | null; term: number };
  let sender: Sender;

  async function currentLeaderTerm(): Promise<typeof leaderTerm> {
    const { leader, term } = await cluster.admin.status();
    return { leader, term };
  }

  before(async () => {
    cluster = await SecuredCluster.create(3);
    await cluster.startMasters();
  });

  beforeEach(async () => {
    await eventually(
      async () => Boolean((leaderTerm = await currentLeaderTerm()).leader),
      TIMEOUT_MS,
      'a leader',
    );
    sender = new Sender(cluster, Number(leaderTerm.leader!.slice(1)) - 1);
  });

  afterEach(() => sender.close());
  after(() => cluster.stop());

  async function withstands(requests: readonly CostlyRequest[]): Promise<void> {
    for (const { title, send } of requests) {
      assert.doesNotMatch(await send(sender), /^(500|INTERNAL|401)/, title);
      assert.deepEqual(await currentLeaderTerm(), leaderTerm, title);
    }
  }

  describe("and a team's token", () => {
    let dryRun: (
      part: object,
      specs?: readonly { json: string }[],
    ) => Promise<{ changes: readonly object[] }>;

    before(async () => {
      await cluster.put({ name: 'a', rules: [{ actions: ['operator'], roles: ['a'] }] });
      const token = await cluster.token('a', ['a']);
      dryRun = (part, specs = specsOf(3, { user: 'nobody', ...part })) =>
        cluster
          .operator(token, { addresses: [cluster.grpc[Number(leaderTerm.leader!.slice(1)) - 1]!] })
          .invoke(apply, { specs, dry_run: true }, TIMEOUT_MS, TIMEOUT_MS);
    });

    it('stays through a dry run of three specs with 32,000 placeholders each', async () => {
      assert.equal((await dryRun({ role: 'a', files: TEMPLATES })).changes.length, 3);
      assert.deepEqual(await currentLeaderTerm(), leaderTerm);
    });

    it('stays through a dry run with 14,400 host names of 123 labels', async () => {
      const specs = Array.from({ length: 16 }, (_, s) => {
        const ports = Array.from({ length: 9 }, (_, p) => {
          const hosts = Array.from({ length: 100 }, (_, h) => `${'x.'.repeat(122)}s${s}p${p}h${h}`);
          return { name: `p${p}`, lb: { hosts } };
        });
        return { json: JSON.stringify({ name: `s${s}`, role: 'a', user: 'nobody', command: 'true', ports }) };
      });
      assert.equal((await dryRun({}, specs)).changes.length, 16);
      assert.deepEqual(await currentLeaderTerm(), leaderTerm);
    });

    it('checks the role of a spec before it parses a template', async () => {
      const files = [{ path: 'f', content: '{% unknown %}' }];
      await assert.rejects(dryRun({ role: 'a', files }), { code: 'INVALID_ARGUMENT' });
      for (const part of [{ role: 'b' }, {}, { stateful: true }, { kind: 'job' }])
        await assert.rejects(dryRun({ ...part, files }), { code: 'PERMISSION_DENIED' });
    });
  });

  it('stays through the largest requests to each gRPC method', () => withstands(grpcRequests(DEPTH)));
  it("stays through the largest calls of Mesos's APIs", () => withstands(mesosRequests(DEPTH)));
  it('stays through the largest bodies on each route', () => withstands(httpRequests()));
  it('stays through the costliest specs', () => withstands(specRequests()));

  it('stays through ten of the largest requests at once', async () => {
    const costliest =
      /(PutPolicies with a long list policies|api\/v1 with a long list create_volumes.volumes)$/;
    const bursts = [...grpcRequests(DEPTH), ...mesosRequests(DEPTH)].filter(({ title }) =>
      costliest.test(title),
    );
    assert.equal(bursts.length, 2);
    await withstands(
      bursts.map(({ title, send }) => ({
        title,
        send: async () => (await Promise.all(Array.from({ length: 10 }, () => send(sender)))).join(),
      })),
    );
  });

  it('stays through listings and events of 1,000 services and 1,000 jobs', async () => {
    const events = await sender.open('GET', '/v2/events?event_type=api_post_event');
    let lastApp = '';
    events.on(
      'data',
      (chunk: Buffer) => (lastApp = /"uri":"[^"]*s9-99"/.exec(chunk.toString())?.[0] ?? lastApp),
    );
    for (let batch = 0; batch < 10; batch++) {
      for (const part of [{ instances: 0 }, { kind: 'job', manual: true }])
        await cluster.admin.invoke(
          apply,
          { specs: specsOf(100, { ...part, env: keys(100) }, `s${batch}-`) },
          TIMEOUT_MS,
          TIMEOUT_MS,
        );
    }
    await eventually(() => lastApp !== '', TIMEOUT_MS, 'the event of the last service');
    events.destroy();
    assert.deepEqual(await currentLeaderTerm(), leaderTerm);
    await withstands(listingRequests());
  });
});
