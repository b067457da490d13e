// Tags: slow, ci
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Client, Metadata, credentials, status as Status, type StatusObject } from '@grpc/grpc-js';
import { ROUTES } from '../../../../lib/interfaces/api/http/routes.js';
import { SERVICES } from '../../../../lib/interfaces/api/services.js';
import { ACTIONS, isAction, type Action } from '../../../../lib/protocol/auth/index.js';
import { OPERATOR_ACTIONS } from '../../../../lib/cluster/master/index.js';
import { eventually } from '../../../support/eventually.js';
import { TIMEOUT_MS, SecuredCluster } from './support/secured-cluster.js';

/** Written out, so that no route becomes public, and no action read-only, by a slip in the catalogue. */
const PUBLIC_ROUTES = [
  '/openapi.json',
  '/livez',
  '/readyz',
  '/health',
  '/version',
  '/redirect',
  '/ping',
  '/',
  '/ui',
];
/** They verify a join token or a signature themselves. */
const PUBLIC_METHODS = ['/tepui.v1.Keys/Join', '/tepui.v1.Keys/GetJoinStatus', '/tepui.v1.Keys/RenewAgent'];
const READS = /\.read$|^(operator|agent|tree|scheduler)\.call$/;
const SENSITIVE_READS = /^(file|support|sandbox|token|policy|audit|key|join-token)\./;

const AGENT = { agent_id: { value: 'a' } };
const DISK = { name: 'disk', type: 'SCALAR', scalar: { value: 1 } };
/** The least that decodes, for the operator calls that have required fields. */
const CALL_FIELDS: Readonly<Record<string, object>> = {
  SET_LOGGING_LEVEL: { level: 1, duration: { nanoseconds: 1 } },
  LIST_FILES: { path: '/' },
  READ_FILE: { path: '/', offset: 0 },
  SET_QUOTA: { quota_request: {} },
  REMOVE_QUOTA: { role: 'a' },
  RESERVE_RESOURCES: AGENT,
  UNRESERVE_RESOURCES: AGENT,
  CREATE_VOLUMES: AGENT,
  DESTROY_VOLUMES: AGENT,
  GROW_VOLUME: { volume: DISK, addition: DISK },
  SHRINK_VOLUME: { volume: DISK, subtract: { value: 1 } },
  UPDATE_MAINTENANCE_SCHEDULE: { schedule: {} },
  DRAIN_AGENT: AGENT,
  DEACTIVATE_AGENT: AGENT,
  REACTIVATE_AGENT: AGENT,
  MARK_AGENT_GONE: AGENT,
  TEARDOWN: { framework_id: { value: 'f' } },
};

type Verdict = 'unauthenticated' | 'denied' | 'served';

const METHODS = SERVICES.flatMap(({ service, actions }) =>
  Object.entries(service.methods).map(([key, method]) => ({ ...method, action: actions[key]! })),
);

describe("the table of a master's routes", () => {
  let cluster: SecuredCluster;
  let client: Client;
  const tokens: Record<string, string | undefined> = {};

  before(async () => {
    cluster = await SecuredCluster.create(1);
    await cluster.startMasters({ limits: { badCredentialsPerSecond: 100_000 } });
    client = new Client(cluster.grpc[0]!, credentials.createSsl(cluster.ca.cert), {
      'grpc.enable_http_proxy': 0,
      'grpc.ssl_target_name_override': 'localhost',
    });
    tokens['an expired token'] = await cluster.token('late', ['admin'], 1);
    tokens['a read-only token'] = await cluster.token('reader', ['read-only']);
    tokens['a token without a policy'] = await cluster.token('nobody', []);
    const token = tokens['an expired token'];
    await eventually(
      async () => /expired/.test((await cluster.request('/metrics', { token })).text),
      TIMEOUT_MS,
    );
  });

  after(async () => {
    client.close();
    await cluster.stop();
  });

  async function overHttp(
    route: string,
    method: string,
    token: string | undefined,
    body: object = {},
  ): Promise<Verdict> {
    const response = await cluster.open(route, {
      method,
      token,
      body: /^(POST|PUT|PATCH)$/.test(method) ? body : undefined,
    });
    // A stream has no end to wait for. Other responses are read, so that their connection serves the next request.
    if (response.headers['content-length'] === undefined) response.destroy();
    else await once(response.resume(), 'end');
    return response.statusCode === 401
      ? 'unauthenticated'
      : response.statusCode === 403
        ? 'denied'
        : 'served';
  }

  /** Sends an empty message. A call that is let in answers, or ends with some other status. */
  function overGrpc(path: string, token: string | undefined): Promise<Verdict> {
    const metadata = new Metadata();
    if (token !== undefined) metadata.set('authorization', `Bearer ${token}`);
    const same = (bytes: Buffer): Buffer => bytes;
    const call = client.makeBidiStreamRequest(path, same, same, metadata);
    call.end(Buffer.alloc(0));
    return new Promise<Verdict>((resolve) => {
      call.on('data', () => resolve('served')).on('error', () => {});
      call.on('status', ({ code }: StatusObject) =>
        resolve(
          code === Status.UNAUTHENTICATED
            ? 'unauthenticated'
            : code === Status.PERMISSION_DENIED
              ? 'denied'
              : 'served',
        ),
      );
    }).finally(() => call.cancel());
  }

  it('gives every route and method an action of the catalogue', () => {
    assert.deepEqual(
      ROUTES.filter(({ action }) => !isAction(action)).map(({ path }) => path),
      ['/api/tepui/v1'],
    );
    assert.deepEqual(
      METHODS.filter(({ action }) => !isAction(action)),
      [],
    );
  });

  it('has no public route or method but the known ones', () => {
    const open = [...ROUTES, ...METHODS].filter(
      ({ action }) => isAction(action) && ACTIONS[action].grant === 'public',
    );
    assert.deepEqual(
      open.map(({ path }) => path).filter((path) => ![...PUBLIC_ROUTES, ...PUBLIC_METHODS].includes(path)),
      [],
    );
  });

  const EXPECTED: Readonly<Record<string, (action: Action) => Verdict>> = {
    'no token': () => 'unauthenticated',
    'an expired token': () => 'unauthenticated',
    'a token without a policy': (action) => (action === 'identity.read' ? 'served' : 'denied'),
    'a read-only token': (action) =>
      READS.test(action) && !SENSITIVE_READS.test(action) ? 'served' : 'denied',
  };

  for (const [caller, expect] of Object.entries(EXPECTED)) {
    describe(`with ${caller}`, () => {
      const wrong: string[] = [];
      const note = (what: string, found: Verdict, expected: Verdict): void => {
        if (found !== expected) wrong.push(`${what}: ${found}, not ${expected}`);
      };

      it('serves and refuses each HTTP route as its action says', async () => {
        for (const { path, methods, action } of ROUTES) {
          if (action === 'api.call') continue;
          const expected = PUBLIC_ROUTES.includes(path) ? 'served' : expect(action);
          for (const method of methods)
            note(`${method} ${path}`, await overHttp(path, method, tokens[caller]), expected);
        }
        assert.deepEqual(wrong.splice(0), []);
      });

      it('serves and refuses each gRPC method as its action says, as JSON too', async () => {
        for (const { path, shape, action } of METHODS) {
          if (PUBLIC_METHODS.includes(path)) continue;
          note(path, await overGrpc(path, tokens[caller]), expect(action));
          if (shape === 'bidi' || action.startsWith('snapshot.')) continue;
          const route = path.replace('/tepui.v1.', '/api/tepui/v1/');
          note(route, await overHttp(route, 'POST', tokens[caller]), expect(action));
        }
        const reflection = '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo';
        note(reflection, await overGrpc(reflection, tokens[caller]), expect('cluster.read'));
        note('health', await overGrpc('/grpc.health.v1.Health/Check', tokens[caller]), 'served');
        assert.deepEqual(wrong.splice(0), []);
      });

      it('serves and refuses each call of the operator API as its action says', async () => {
        for (const [type, action] of Object.entries(OPERATOR_ACTIONS)) {
          const call = { type, [type.toLowerCase()]: CALL_FIELDS[type] ?? {} };
          note(type, await overHttp('/api/v1', 'POST', tokens[caller], call), expect(action));
        }
        assert.deepEqual(wrong.splice(0), []);
      });
    });
  }
});
