import { z } from 'zod';

/** Who may use the HTTP endpoints that change the cluster or show task data. */
export interface HttpConfig {
  readonly open: boolean;
  readonly allowedHosts: readonly string[];
  readonly jsonp: boolean;
}

const hostName = z
  .string()
  .regex(
    /^(\[[0-9a-fA-F:]+\]|[A-Za-z0-9_][A-Za-z0-9._-]{0,252})$/,
    'must be a host name or IP address without scheme, port or wildcard, such as mesos.example.org',
  );

const access = {
  open: z
    .boolean()
    .default(false)
    .describe(
      'Serve the endpoints that change the cluster or show task data without authentication. That opens them to everyone who reaches `listen.http`.',
    ),
  allowedHosts: z
    .array(hostName)
    .max(1_000)
    .default([])
    .describe(
      "Host names, besides the cluster's own, that those endpoints accept in the `Host` and `Origin` headers, such as that of a reverse proxy.",
    ),
};

export const httpSchema: z.ZodType<HttpConfig> = z.strictObject({
  ...access,
  jsonp: z
    .boolean()
    .default(false)
    .describe(
      "Answer `?jsonp=` on a master's legacy endpoints, as older Mesos web UIs need. Any web page that you open can then read those endpoints.",
    ),
});

export const agentHttpSchema: z.ZodType<Omit<HttpConfig, 'jsonp'>> = z.strictObject(access);
