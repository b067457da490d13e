// The lines of the access log. HAProxy writes tabs, line breaks and all else but printable ASCII in a field as `#XX`, so a
// client can forge neither a field nor a line.

/** What identifies and counts a request comes first, so that counting reads only the start of a line. */
const FIELDS = {
  http: '%b %hr %ST %Ta %HPO %HM %ci %s %B %[date(0,ms)]',
  tcp: '%b {|} 0 %Tt - TCP %[var(sess.client)] %s %B %[date(0,ms)]',
};
/** A pipe takes a write of up to 4096 bytes whole or not at all. The longest escaped fields fit too. */
export const LONGEST_LINE = 4090;

/** For a frontend. `tag` is the first field. */
export function logLines(mode: 'http' | 'tcp', tag: string): string[] {
  return [
    `log stdout len ${LONGEST_LINE} format raw local0`,
    `log-format "${`${tag} ${FIELDS[mode]}`.replaceAll(' ', '\\t')}"`,
    ...(mode === 'tcp'
      ? // `sourceRules` may replace the address later.
        ['tcp-request session set-var(sess.client) src']
      : [
          'option dontlognull',
          'capture request header Host len 150',
          'capture request header User-Agent len 128',
        ]),
  ];
}

/** Tomcat puts session ids into paths, as in `/cart;jsessionid=1`. */
export function withoutPathParameters(line: string, pathAt: number): string {
  if (!line.includes(';', pathAt)) return line;
  return line.slice(0, pathAt) + line.slice(pathAt).replaceAll(/;[^/\t]*/g, '');
}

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
  /** Its address; null if the load balancer answered. */
  readonly instance: string | null;
  readonly userAgent: string;
}

export function lineTimeMs(line: string): number {
  return Number(line.slice(line.lastIndexOf('\t') + 1));
}

/** Null for a line that a crash or a full disk has cut. */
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
