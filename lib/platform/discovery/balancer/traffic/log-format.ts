// The format of the access log. Within a field, HAProxy writes tabs, line breaks and all other characters outside
// printable ASCII as `#XX`, so a client can forge neither a field nor a line.

/** The fields of a log line. Those that identify and count a request come first, so counting reads only the line's start. */
const FIELDS = {
  http: '%b %hr %ST %Ta %HPO %HM %ci %s %B %[date(0,ms)]',
  tcp: '%b {|} 0 %Tt - TCP %[var(sess.client)] %s %B %[date(0,ms)]',
};
/**
 * The limit of a log line, which fits the longest escaped fields. A pipe takes a write of up to 4096 bytes whole or not
 * at all.
 */
export const LONGEST_LINE = 4090;

/** Returns a frontend's logging configuration. `tag` becomes the first field of each line. */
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

/** Removes path parameters from a log line, since Tomcat puts session ids there, as in `/cart;jsessionid=1`. */
export function withoutPathParameters(line: string, pathAt: number): string {
  if (!line.includes(';', pathAt)) return line;
  return line.slice(0, pathAt) + line.slice(pathAt).replaceAll(/;[^/\t]*/g, '');
}
