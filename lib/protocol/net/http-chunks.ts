import type { ServerResponse } from 'node:http';

/**
 * Sends the bytes as a separate HTTP chunk, because some Mesos clients treat each chunk as one record. The socket is
 * corked first, because Node 26 otherwise joins all writes of one event loop turn into one chunk. Returns false if the
 * caller should wait for `drain`.
 */
export function writeChunk(response: ServerResponse, bytes: Uint8Array, sent?: () => void): boolean {
  const { socket } = response;
  if (socket?.writableCorked === 0) {
    socket.cork();
    process.nextTick(() => socket.uncork());
  }
  return response.write(bytes, sent);
}
