import { z } from 'zod';
import { command, label, line, portNumber, seconds, withShortForm } from './fields.js';

export const MOST_EXTRA_CHECKS = 15;

const probe = {
  type: z
    .enum(['http', 'https', 'tcp', 'command'])
    .optional()
    .describe('Default: `http` with a `path`, `command` with a `command`, otherwise `tcp`.'),
  path: line
    .regex(/^\/\S*$/, 'must be a URL path without spaces, such as /health')
    .optional()
    .describe('The path that an HTTP check requests. A status from 200 to 399 passes.'),
  port: label.optional().describe('The name of the port to check. Default: the first port.'),
  command: command.optional().describe('A command that runs inside the instance. Exit status 0 passes.'),
  delay: seconds.default(0).describe('The wait before the first check.'),
  interval: seconds.min(0.1).default(2).describe('The time between checks.'),
  timeout: seconds.min(0.1).default(5).describe('A check that takes longer fails.'),
};

type Probe = z.output<z.ZodObject<typeof probe>>;
type ProbeType = NonNullable<Probe['type']>;

function withType<T extends Probe & { portNumber?: number | undefined }>(
  check: T,
  context: z.RefinementCtx,
): T & { type: ProbeType } {
  const type =
    check.type ?? (check.command !== undefined ? 'command' : check.path !== undefined ? 'http' : 'tcp');
  const isHttp = type === 'http' || type === 'https';
  const refuse = (key: string, message: string): void =>
    context.addIssue({ code: 'custom', path: [key], message });
  if (type === 'command' && check.command === undefined)
    refuse('command', 'is required by a check of type command');
  if (type !== 'command' && check.command !== undefined)
    refuse('command', `does not belong to a check of type ${type}`);
  if (!isHttp && check.path !== undefined) refuse('path', `does not belong to a check of type ${type}`);
  if (type === 'command' && check.port !== undefined)
    refuse('port', 'does not belong to a check of type command');
  if (check.portNumber !== undefined && (type === 'command' || check.port !== undefined))
    refuse('portNumber', 'does not go with port or command: remove one');
  return { ...check, type, ...(isHttp ? { path: check.path ?? '/' } : {}) };
}

/**
 * Expands the short form of a check, which is a path or a type. The error does not quote other text, since that is most
 * likely a command and may have a password.
 */
function expand(short: string, refuse: (message: string) => void): object | undefined {
  if (short.startsWith('/')) return { path: short };
  if (probe.type.safeParse(short).success) return { type: short };
  refuse('must be a path such as /health, or http, https or tcp. Write a command as {command: COMMAND}');
  return undefined;
}

export const healthCheck = withShortForm(
  z
    .strictObject({
      ...probe,
      portNumber: portNumber
        .optional()
        .describe("In place of `port`: a number that is not among `ports`, in the instance's network."),
      grace: seconds.default(60).describe('Failures do not count for this long, or until the first success.'),
      failures: z
        .int()
        .min(0)
        .max(1_000_000)
        .default(3)
        .describe('The process is restarted after this many failures in a row; with 0, never.'),
    })
    .transform(withType),
  expand,
);

export const readinessCheck = withShortForm(
  z
    .strictObject({
      ...probe,
      statuses: z
        .array(z.int().min(100).max(599))
        .min(1)
        .max(100)
        .optional()
        .describe('The HTTP statuses that mean ready, in place of 200 to 399.'),
    })
    .transform(withType),
  expand,
);

export const imageCheck = z.strictObject({
  command: command.optional().describe("In place of the image's. Exit status 0 passes."),
  interval: seconds.min(0.1).optional().describe("The time between checks. Default: the image's, or 30s."),
  timeout: seconds
    .min(0.1)
    .optional()
    .describe("A check that takes longer fails. Default: the image's, or 30s."),
  grace: seconds
    .optional()
    .describe("Failures do not count for this long, or until the first success. Default: the image's, or 0."),
  failures: z
    .int()
    .min(1)
    .max(1_000_000)
    .optional()
    .describe("The instance is unhealthy after this many failures in a row. Default: the image's, or 3."),
});

/** A health check. `path` is set for HTTP(S), `command` for `command`, and `port` or `portNumber` for all but `command`. */
export type HealthCheck = z.output<typeof healthCheck>;
export type ReadinessCheck = z.output<typeof readinessCheck>;
