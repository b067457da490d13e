import { get, type RequestOptions } from 'node:http';

/**
 * Sends a GET, and returns the body if the status is 200, or else `status N`. Without an agent, no connection is
 * reused.
 */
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
