// The program that a zone with --rfc2136 runs: `SERVER present|cleanup NAME VALUE`, with the TSIG key in $PROVIDER_TOKEN.
// It sends a DNS update and does not verify the reply's signature, since the leader and the CA look the record up
// themselves.
import { randomInt } from 'node:crypto';
import { RCODE, exchange, query, uint } from './exchange.js';
import { encodeName, encodeRecord, parseTsigKey, sign } from './tsig.js';

const OPCODE_UPDATE = 5 << 11;
const TYPE = { soa: 6, txt: 16 } as const;
/** The DNS classes. An update in the class NONE deletes one value, and leaves the name's others. */
const CLASS = { internet: 1, none: 254 } as const;
const TTL_SECONDS = 1;
const REFUSALS: Readonly<Record<number, string>> = {
  2: "SERVFAIL; see the server's log",
  4: 'NOTIMP; name the primary server, and turn on its dynamic updates',
  5: 'REFUSED; allow the key to update this TXT record',
  9: "NOTAUTH; check the TSIG key, what it may update, and the server's clock",
};

/**
 * Returns the apex of the zone that contains `name`. An answer with a CNAME has the SOA of its target, so the search
 * continues above such a name.
 */
async function findApex(server: string, name: string): Promise<string> {
  for (let rest = name; rest !== ''; rest = rest.replace(/^[^.]*\.?/, '')) {
    const { answers = [], authorities = [] } = await query(server, rest, 'SOA');
    const soa = [...answers, ...authorities].find(({ type }) => type === 'SOA');
    if (soa !== undefined && !answers.some(({ type }) => type === 'CNAME')) return soa.name;
  }
  throw new Error(`${server} has no zone for ${name}`);
}

async function update(server: string, action: string, name: string, value: string): Promise<void> {
  const text = Buffer.concat([uint(1, value.length), Buffer.from(value)]);
  const counts = { zones: 1, prerequisites: 0, updates: 1, additional: 0 };
  const message = Buffer.concat([
    ...[randomInt(65_536), OPCODE_UPDATE, ...Object.values(counts)].map((field) => uint(2, field)),
    encodeName(await findApex(server, name)),
    uint(2, TYPE.soa),
    uint(2, CLASS.internet),
    action === 'present'
      ? encodeRecord(name, TYPE.txt, CLASS.internet, TTL_SECONDS, text)
      : encodeRecord(name, TYPE.txt, CLASS.none, 0, text),
  ]);
  const reply = await exchange(
    server,
    sign(message, parseTsigKey(process.env['PROVIDER_TOKEN']!)!, Date.now()),
  );
  const code = reply.flags! & RCODE.mask;
  if (code !== RCODE.noError)
    throw new Error(`${server} answered ${REFUSALS[code] ?? `with the error ${code}`}`);
}

try {
  const [server, action, name, value] = process.argv.slice(2);
  await update(server!, action!, name!.replace(/\.$/, ''), value!);
} catch (error) {
  process.stderr.write(`${(error as Error).message}\n`);
  process.exitCode = 1;
}
