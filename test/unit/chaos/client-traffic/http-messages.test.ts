import assert from 'node:assert/strict';
import { httpMessages } from '../../../../chaos/client-traffic/http-messages.js';

/** Reads `text` in parts of `size` bytes. Returns a line for each message, which ends with `.` if it is complete. */
function read(type: 'REQUEST' | 'RESPONSE', text: string, size = text.length): string[] {
  const lines: string[] = [];
  const append = (more: string): void => void lines.push(lines.pop()! + more);
  const push = httpMessages(type, ({ method, url, status, contentType = '-' }) => {
    lines.push(`${type === 'REQUEST' ? `${method} ${url}` : status} ${contentType} `);
    return {
      isBodiless: contentType === 'for/head',
      data: (bytes) => append(bytes.toString()),
      end: () => append('.'),
    };
  });
  for (let at = 0; at < text.length; at += size) push(Buffer.from(text.slice(at, at + size)));
  return lines;
}

function assertReads(type: 'REQUEST' | 'RESPONSE', messages: readonly string[], lines: string[]): void {
  const text = messages.join('');
  for (let size = 1; size <= text.length; size++)
    assert.deepEqual(read(type, text, size), lines, `in parts of ${size} bytes`);
}

describe('the reader of a watched HTTP connection', () => {
  const CHUNKED = 'POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n';

  it('finds pipelined requests wherever their bytes are split', () => {
    const requests = [
      'GET /a?b HTTP/1.1\r\nhost: x:1\r\n\r\n',
      'POST /c HTTP/1.1\r\nContent-Type:  a/b \r\nContent-Length:4\r\n\r\nx\r\ny\r\n',
      `${CHUNKED}A;name=value\r\n0123456789\r\n2\r\n\r\n\r\n0\r\ntrailer: 1\r\n\r\n`,
      'POST /d HTTP/1.0\r\ncontent-length: 0\r\n\r\n',
    ];
    const lines = ['GET /a?b - .', 'POST /c a/b x\r\ny.', 'POST / - 0123456789\r\n.', 'POST /d - .'];
    assertReads('REQUEST', requests, lines);
  });

  it('knows the responses that have no body, and one whose body lasts until the connection closes', () => {
    const responses = [
      'HTTP/1.1 100 Continue\r\n\r\n',
      'HTTP/1.1 200 OK\r\ncontent-type: for/head\r\ncontent-length: 9\r\n\r\n',
      'HTTP/1.1 204 No Content\r\n\r\n',
      'HTTP/1.1 304 Not Modified\r\ncontent-length: 9\r\n\r\n',
      'HTTP/1.1 400\r\ncontent-length: 2\r\n\r\nno',
      'HTTP/1.1 200 OK\r\n\r\nthe\r\nrest',
    ];
    const lines = ['100 - .', '200 for/head .', '204 - .', '304 - .', '400 - no.', '200 - the\r\nrest'];
    assertReads('RESPONSE', responses, lines);
  });

  it('passes on the start of a chunk before its end has arrived', () => {
    assertReads('REQUEST', [`${CHUNKED}ff\r\nabc`], ['POST / - abc']);
  });

  for (const [fault, text] of Object.entries({
    'another protocol': '\x16\x03\x01\r\n\r\n',
    'a header without a colon': 'GET / HTTP/1.1\r\nhost\r\n\r\n',
    'a negative length': 'POST / HTTP/1.1\r\ncontent-length: -1\r\n\r\n',
    'two lengths': 'POST / HTTP/1.1\r\ncontent-length: 1\r\ncontent-length: 2\r\n\r\n',
    'a chunk size that is no number': `${CHUNKED}x\r\n`,
    'a chunk that is longer than its size': `${CHUNKED}1\r\nab\r\n`,
    'a line without end': `GET /${'a'.repeat(100_000)}`,
    'headers without end': `GET / HTTP/1.1\r\n${'name: value\r\n'.repeat(20_000)}`,
  }))
    it(`throws on ${fault}`, () => assert.throws(() => read('REQUEST', text)));
});
