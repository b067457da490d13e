// A web server that names its host, its service (the argument) and itself. It is copied into an image alone, so it
// imports only Node's modules.
import { randomUUID } from 'node:crypto';
import { createServer } from 'node:http';

const identity = `${process.env['HOST']}/${process.argv[2]}-${randomUUID().slice(0, 8)}`;
// The answer waits for the end of the request, so a client can keep a request open.
const server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
  request.resume().once('end', () => response.end(identity));
});
server.listen(8080);
process.once('SIGTERM', () => server.close());
