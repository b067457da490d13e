// HAProxy's configuration for a plan. It needs HAProxy 2.6 or later.
import type { Backend, Frontend, Plan, Rule } from './plan.js';

/** Finds an agent that died before the masters do. */
export const SERVER_OPTIONS = 'check inter 2s fall 2 rise 1';

const HEAD = `# Written by tepui lb. Changes to this file are overwritten.
global
  hard-stop-after 1h

defaults
  timeout connect 1s
  timeout client 5m
  timeout server 5m
  timeout tunnel 1h
  timeout http-request 30s
  timeout http-keep-alive 60s
  balance roundrobin
  retries 3
  option redispatch 1
  option idle-close-on-response
`;

export function serverName(server: string): string {
  return server.replaceAll(/[[\]]/g, '');
}

/** `bind`: the host to listen on, an IPv6 address in brackets. */
export function renderConfig({ frontends, backends }: Plan, bind: string): string {
  const sections = [...frontends.map((one) => frontendLines(one, bind)), ...backends.map(backendLines)];
  return [HEAD, ...sections.map((lines) => `${lines.join('\n  ')}\n`)].join('\n');
}

function frontendLines({ port, mode, rules }: Frontend, bind: string): string[] {
  const lines = [`frontend port-${port}`, `mode ${mode}`, `bind ${bind}:${port}`];
  if (mode === 'http') lines.push('option forwardfor');
  return [...lines, ...rules.map((rule) => `use_backend ${rule.backend}${conditionOf(rule)}`)];
}

/** A path matches whole segments: `/api` matches `/api/users`, but not `/apiary`. */
function conditionOf({ host, path }: Rule): string {
  const match = host.startsWith('*') ? `-m end ${host.slice(1)}` : `-m str ${host}`;
  const byHost = host === '' ? '' : ` { req.hdr(host),field(1,:),lower ${match} }`;
  if (path === '') return byHost && ` if${byHost}`;
  return ` if${byHost} { path -m str ${path} } ||${byHost} { path -m beg ${path}/ }`;
}

function backendLines({ name, mode, servers }: Backend): string[] {
  // A request that an instance may have seen is sent again only if it changes nothing.
  const retries = ['retry-on conn-failure empty-response', 'http-request disable-l7-retry unless METH_GET'];
  return [
    `backend ${name}`,
    `mode ${mode}`,
    ...(mode === 'http' ? retries : []),
    ...servers.map((server) => `server ${serverName(server)} ${server} ${SERVER_OPTIONS}`),
  ];
}
