// A master's Kerberos process: `acceptor-main.js SETTINGS REPLAY_CACHE` answers requests until its master disconnects.
// `acceptor-main.js SETTINGS` only checks the settings, and prints what is wrong with them.
import { KerberosAcceptor } from './acceptor.js';
import type { AcceptorReply, AcceptorRequest, KerberosSettings } from './messages.js';

const settings = JSON.parse(process.argv[2]!) as KerberosSettings;
const replayCache = process.argv[3];
let acceptor: KerberosAcceptor | undefined;

function answer(request: AcceptorRequest): AcceptorReply {
  try {
    acceptor ??= new KerberosAcceptor(settings, replayCache!);
    return acceptor.answer(request);
  } catch (error) {
    return { kind: 'unavailable', reason: (error as Error).message };
  }
}

function check(): void {
  try {
    new KerberosAcceptor(settings, null).checkKeytab();
  } catch (error) {
    process.stdout.write((error as Error).message);
    process.exitCode = 1;
  }
}

if (replayCache === undefined) check();
// A reply can fail to be sent only if the master has ended, and then this process ends too.
else process.on('message', (request: AcceptorRequest) => process.send!(answer(request), () => undefined));
