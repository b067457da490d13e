import { get, type RequestOptions } from 'node:http';

/** The body of an answer with status 200, else `status N`. Without an agent, each request has its own connection. */
export function httpGet(url: string, options: RequestOptions = {}): Promise<string> {
  return new Promise((resolve, reject) => {
    get(url, { ...options, agent: options.agent ?? false }, (response) => {
      response
        .toArray()
        .then(
          (chunks) =>
            resolve(response.statusCode === 200 ? chunks.join('') : `status ${response.statusCode}`),
          reject,
        );
    }).on('error', reject);
  });
}
