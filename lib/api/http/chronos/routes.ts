import type { Route } from '../route.js';

const CHRONOS = {
  path: '/v1/scheduler',
  match: 'prefix',
  access: 'guarded',
  client: 'visitor',
  // The adapter brings the schemas of specs with it, which most masters never need.
  serve: async (exchange, source) => (await import('./serve.js')).serveChronos(exchange, source),
} satisfies Partial<Route>;

export const CHRONOS_ROUTES: readonly Route[] = [
  { ...CHRONOS, methods: ['GET', 'HEAD'], action: 'job.read' },
  { ...CHRONOS, methods: ['POST', 'PUT', 'DELETE'], action: 'job.write' },
];
