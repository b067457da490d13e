// Marathon's REST API. See docs/reference/marathon-and-chronos.md#marathon.
import type { HttpRoute } from '../route.js';
import { serveAbdication, serveInfo, serveLeader, servePing } from './system.js';

const READ = ['GET', 'HEAD'];
const PAGE = { match: 'exact', methods: READ, access: 'status', client: 'visitor' } as const;
const API = { match: 'prefix', access: 'guarded', client: 'visitor' } as const;

/** The adapter and the schemas are loaded by the first request. */
const serve: HttpRoute['serve'] = async (exchange, source) =>
  (await import('./serve.js')).serveMarathon(exchange, source);

export const MARATHON_ROUTES: readonly HttpRoute[] = [
  { ...PAGE, access: 'public', path: '/ping', action: 'health.read', serve: servePing },
  { ...PAGE, path: '/v2/info', action: 'cluster.read', serve: serveInfo },
  { ...PAGE, path: '/v2/leader', action: 'cluster.read', serve: serveLeader },
  {
    ...API,
    match: 'exact',
    path: '/v2/leader',
    methods: ['DELETE'],
    action: 'leader.transfer',
    serve: serveAbdication,
  },
  { ...API, path: '/v2', methods: READ, action: 'service.read', serve },
  { ...API, path: '/v2', methods: ['POST', 'PUT', 'PATCH', 'DELETE'], action: 'service.write', serve },
];
