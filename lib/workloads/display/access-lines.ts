// Parses the access log that HAProxy writes. lib/platform/discovery/balancer/traffic/log-format.ts sets the format.

export interface AccessEntry {
  /** When the response ended. */
  readonly timeMs: number;
  readonly client: string;
  /** `TCP` for a connection to a TCP route. */
  readonly method: string;
  readonly url: string;
  /** Null for TCP, and if the client left before a response. */
  readonly status: number | null;
  readonly bytes: number;
  readonly durationMs: number;
  /** The address of the instance that got the request, or null if the load balancer itself answered. */
  readonly instance: string | null;
  readonly userAgent: string;
}

export function lineTimeMs(line: string): number {
  return Number(line.slice(line.lastIndexOf('\t') + 1));
}

/** Parses one line of an access log. Returns null for a line that a crash or a full disk has truncated. */
export function parseAccessLine(line: string): AccessEntry | null {
  const fields = line.split('\t');
  const [tag = '', , headers = '', status, duration, path, method = '', client = '', server = '', bytes] =
    fields;
  if (fields.length !== 11 || !/\t\d{13}$/.test(line)) return null;
  const [scheme, port] = tag.split(':');
  const [host = '', userAgent = ''] = headers.slice(1, -1).split('|');
  return {
    timeMs: lineTimeMs(line),
    client,
    method,
    url: scheme === 'tcp' ? `tcp://*:${port}` : `${scheme}://${host.replace(/^.*@/, '')}${path}`,
    status: Number(status) > 0 ? Number(status) : null,
    bytes: Number(bytes),
    durationMs: Math.max(0, Number(duration)),
    instance: server.includes(':') ? server : null,
    userAgent,
  };
}

/** Formats a request as the CLI and the web UI show it after the time and the service. Searches match this text. */
export function formatRequest({
  client,
  method,
  url,
  status,
  bytes,
  durationMs,
  instance,
  userAgent,
}: AccessEntry): string {
  const response = `${status ?? '-'} ${bytes}B ${durationMs}ms ${instance ?? '-'}`;
  return `${client} ${method} ${url.replaceAll(' ', '%20')} ${response} ${JSON.stringify(userAgent)}`;
}
