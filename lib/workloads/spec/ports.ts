import { z } from 'zod';
import { label, labels, line, portNumber, withShortForm } from './fields.js';
import { ruleFields } from './route-rules.js';

/** The most ACME host names in one spec. Each needs a stored record, and counts against the CA's rate limits. */
export const MOST_ACME_HOSTS = 100;

export const HOST_NAME = /^(?:\*\.)?[a-z\d](?:[a-z\d-]*[a-z\d])?(?:\.[a-z\d](?:[a-z\d-]*[a-z\d])?)*$/;
export const URL_PATH = /^\/[\w.~%/@:+=-]*$/;

function acmeFault(host: string): string | null {
  if (/^[\d.]+$/.test(host)) return 'it is an IP address. Use a DNS name';
  return host.replace('*.', '').includes('.')
    ? null
    : 'it has no domain. Use a full name such as shop.example.com';
}

const hostNames = z
  .array(
    z
      .string()
      .max(253)
      .toLowerCase()
      .regex(HOST_NAME, { error: 'must be a host name such as shop.example.com or *.example.com' }),
  )
  .max(100);
const urlPath = z.string().max(1024).regex(URL_PATH, 'must be a URL path such as /api');

const furtherRoute = z.strictObject({
  path: urlPath.optional().describe('The whole path, such as `/admin`. Default: `lb.path`.'),
  hosts: hostNames.min(1).optional().describe('Default: `lb.hosts`.'),
  inherit: z.boolean().optional().describe('With `false`, it inherits no rule except `stripPath`.'),
  ...ruleFields,
});

const loadBalancer = z
  .strictObject({
    mode: z.enum(['http', 'tcp']).default('http').describe('Whether requests or connections are balanced.'),
    port: portNumber
      .optional()
      .describe('The port that the load balancer listens on. Default: its shared HTTP port.'),
    address: z
      .union([z.ipv4(), z.ipv6()], { error: 'must be an IP address such as 127.0.0.1' })
      .optional()
      .describe(
        "The only address on which `port` is open, such as `127.0.0.1`. Default: the load balancer's own.",
      ),
    ipv4Only: z.boolean().optional().describe('With `true`, `port` is not opened on IPv6. Needs mode `tcp`.'),
    clientAddress: z
      .boolean()
      .optional()
      .describe(
        "With `true`, instances on the load balancer's host see their clients' IPv4 addresses. Needs mode `tcp` and `network: cluster`.",
      ),
    hosts: hostNames
      .default([])
      .describe('Only requests for these host names are routed here. Default: any host.'),
    path: urlPath.optional().describe('Only requests for this path, or for one below it, are routed here.'),
    http2: z
      .boolean()
      .optional()
      .describe('With `true`, instances get their requests over HTTP/2 without TLS, as gRPC servers need.'),
    certificate: line
      .optional()
      .describe(
        'The secret with the certificate of `hosts`, its chain and its key, in PEM. They are then served over HTTPS.',
      ),
    acme: z
      .boolean()
      .optional()
      .describe(
        'With `true`, the cluster orders and renews a certificate for each of `hosts`, which are then served over HTTPS.',
      ),
    allowHttp: z
      .boolean()
      .optional()
      .describe('With `true`, plain HTTP is served too. Default: it is redirected to HTTPS.'),
    redirectFrom: hostNames
      .optional()
      .describe('Host names that are redirected with 308 to the first of `hosts`.'),
    ...ruleFields,
    routes: z
      .array(furtherRoute)
      .max(32)
      .optional()
      .describe(
        'More routes to this port. Each inherits the rules of the route that encloses it, or else of `lb`.',
      ),
  })
  .superRefine(
    (
      {
        mode,
        port,
        address,
        hosts,
        path,
        http2,
        certificate,
        acme,
        allowHttp,
        redirectFrom = [],
        routes = [],
      },
      context,
    ) => {
      const refuse = (key: string, message: string): void =>
        context.addIssue({ code: 'custom', path: [key], message });
      const tlsKey = acme === true ? 'acme' : 'certificate';
      if (certificate === undefined && acme !== true) {
        if (allowHttp !== undefined) refuse('allowHttp', 'needs a certificate');
      } else if (mode === 'tcp') refuse(tlsKey, 'needs mode http');
      else if (port !== undefined)
        refuse(tlsKey, "does not go with port: HTTPS is served on the load balancer's --https-port");
      else if (hosts.length === 0) refuse(tlsKey, 'needs hosts, the names that it is served for');
      if (acme === true && certificate !== undefined)
        refuse('acme', 'does not go with certificate; remove one of them');
      const allHosts = new Set([...hosts, ...redirectFrom, ...routes.flatMap((one) => one.hosts ?? [])]);
      for (const host of acme === true ? allHosts : []) {
        const fault = acmeFault(host);
        if (fault !== null) refuse('acme', `cannot get a certificate for ${host}: ${fault}`);
      }
      if (address !== undefined && mode !== 'tcp') refuse('address', 'needs mode tcp');
      if (address !== undefined && /^[0.:]+$/.test(address))
        refuse('address', 'must be one address; leave it out for all');
      if (mode !== 'tcp') return;
      if (port === undefined) refuse('port', 'is required with mode tcp');
      if (hosts.length > 0) refuse('hosts', 'needs mode http');
      if (path !== undefined) refuse('path', 'needs mode http');
      if (http2 === true) refuse('http2', 'needs mode http');
    },
  );

export const port = withShortForm(
  z.strictObject({
    name: z
      .string()
      .refine((name) => !/^[\d:]+(?:\/\w+)?$/.test(name), {
        error:
          'must be a name such as http. For numbers write {name: http, hostPort: 8080, containerPort: 80}',
        abort: true,
      })
      .pipe(label)
      .describe('The instance finds the number of a port named `http` in `$PORT_HTTP`.'),
    hostPort: portNumber
      .optional()
      .describe(
        "A fixed port on the agent. It must be among the agent's `ports`, unless an admin applies a service in the cluster network that is not stateful. Default: any free one.",
      ),
    hostAddress: z
      .ipv4({ error: 'must be an IPv4 address such as 127.0.0.1' })
      .optional()
      .describe('The only address on which `hostPort` is open. Needs `network: cluster`.'),
    containerPort: portNumber
      .optional()
      .describe('The port inside the container that the host port is mapped to.'),
    protocol: z.enum(['tcp', 'udp']).default('tcp').describe('The transport protocol.'),
    labels: labels.default({}).describe('Labels of the port, for discovery.'),
    lb: loadBalancer.optional().describe('Makes `tepui lb` route to this port.'),
  }),
  (name) => ({ name }),
);

export type PortSpec = z.output<typeof port>;

export function acmeHostNames(ports: readonly PortSpec[]): string[] {
  const hosts = ports.flatMap(({ lb }) =>
    lb?.acme === true ? [lb.hosts, lb.redirectFrom, ...(lb.routes ?? []).map((one) => one.hosts)] : [],
  );
  return [...new Set(hosts.flatMap((some) => some ?? []))];
}
