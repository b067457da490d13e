// A small client of Mesos's v1 HTTP APIs in JSON, for the scheduler and the executor.
import { Agent, request, type IncomingMessage, type OutgoingHttpHeaders } from 'node:http';

const agent = new Agent({ keepAlive: true, maxSockets: 16 });
const JSON_HEADERS = { 'content-type': 'application/json', accept: 'application/json' };
const NEWLINE = 10;

/** Resolves when the server has accepted the call. */
export function post(url: string, call: object, headers: OutgoingHttpHeaders): Promise<void> {
  return new Promise((resolve, reject) => {
    request(url, { method: 'POST', agent, headers: { ...JSON_HEADERS, ...headers } }, (reply) => {
      let text = '';
      reply.on('data', (chunk: Buffer) => (text += chunk.toString()));
      reply.on('end', () =>
        reply.statusCode === 202
          ? resolve()
          : reject(new Error(`${url} answered ${reply.statusCode}: ${text}`)),
      );
    })
      .on('error', reject)
      .end(JSON.stringify(call));
  });
}

/** Resolves with the response once its headers have come, and calls `handle` for each of its RecordIO records. */
export function subscribe(
  url: string,
  call: object,
  headers: OutgoingHttpHeaders,
  handle: (event: unknown, stream: IncomingMessage) => void,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    request(url, { method: 'POST', headers: { ...JSON_HEADERS, ...headers } }, (reply) => {
      if (reply.statusCode !== 200)
        return reject(new Error(`${url} answered SUBSCRIBE with ${reply.statusCode}`));
      let rest = Buffer.alloc(0);
      reply.on('data', (chunk: Buffer) => {
        rest = Buffer.concat([rest, chunk]);
        for (let at = rest.indexOf(NEWLINE); at > 0; at = rest.indexOf(NEWLINE)) {
          const end = at + 1 + Number(rest.toString('latin1', 0, at));
          if (end > rest.length) break;
          handle(JSON.parse(rest.toString('utf8', at + 1, end)), reply);
          rest = rest.subarray(end);
        }
      });
      resolve(reply);
    })
      .on('error', reject)
      .end(JSON.stringify(call));
  });
}
