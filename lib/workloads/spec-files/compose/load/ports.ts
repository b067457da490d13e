/** Reads a service's `ports`. */
import { isIP } from 'node:net';
import { quoted } from '../../../../base/documents/index.js';
import type { ComposePort } from './project.js';
import {
  replacedByIdentity,
  refined,
  scalar,
  section,
  sequence,
  shortOrLong,
  text,
  type Reader,
} from './readers.js';
import { integer } from './scalars.js';
import { childAt, derivedValue, mapField, sectionFrom, textAt, withDefaults } from './tree.js';

const MAX_PORT = 65_535;
const SHORT_FORM = /^(?:(?:(.*):)?([^:]*):)?([^:/]*)(?:\/([^:]*))?$/;

function parseRange(written: string): { readonly first: number; readonly count: number } | undefined {
  const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(written) ?? [];
  const count = Number(last) - Number(first) + 1;
  return count > 0 && Number(last) <= MAX_PORT ? { first: Number(first), count } : undefined;
}

const short: Reader = refined(text, (tree, loading) => {
  const written = textAt(tree)!;
  const refuse = (why: string): undefined => loading.refuse(tree, `${quoted(written)} ${why}`);
  const [, bracketed = '', host = '', container = '', suffix = ''] =
    (written.length < 200 ? SHORT_FORM.exec(written) : null) ?? [];
  const address = bracketed.replace(/^\[(.*)\]$/, '$1');
  const protocol = suffix.toLowerCase() || 'tcp';
  const [targets, published] = [parseRange(container), parseRange(host)];
  if (targets === undefined || (host !== '' && published === undefined))
    return refuse(
      `must be [[ADDRESS:]PUBLISHED:]PORT[/PROTOCOL], such as 8080:80, with ports up to ${MAX_PORT}`,
    );
  if (address !== '' && isIP(address) === 0)
    return refuse('must begin with an IP address, or have only two parts');
  if (!['tcp', 'udp', 'sctp'].includes(protocol)) return refuse('must end with /tcp, /udp or /sctp');
  if (published !== undefined && targets.count > 1 && published.count !== targets.count)
    return refuse('has ranges of different lengths. Give each port one published port');
  loading.count(tree, targets.count);
  const publishedAt = (i: number): string | undefined => {
    if (published === undefined) return undefined;
    const { first, count } = published;
    return count === targets.count ? String(first + i) : `${first}-${first + count - 1}`;
  };
  const ports = Array.from({ length: targets.count }, (_, i) =>
    sectionFrom(tree, {
      mode: 'ingress',
      host_ip: address || undefined,
      target: targets.first + i,
      published: publishedAt(i),
      protocol,
    }),
  );
  return derivedValue(tree, ports);
});

const long: Reader = refined(
  section<ComposePort>(
    {
      name: text,
      mode: text,
      host_ip: scalar('an IP address', (written) => (isIP(written) === 0 ? undefined : written)),
      target: integer(0, MAX_PORT),
      published: scalar(`a port up to ${MAX_PORT}, or a range such as 8000-8010`, (written) =>
        written === '' || parseRange(written) !== undefined ? written : undefined,
      ),
      protocol: text,
      app_protocol: text,
    },
    'target',
  ),
  (tree) =>
    mapField(withDefaults(tree, { mode: 'ingress', protocol: 'tcp' }), 'published', (published) =>
      published.value === '' ? undefined : published,
    ),
);

export const ports: Reader = replacedByIdentity(sequence(shortOrLong(short, long)), (port) =>
  JSON.stringify([
    textAt(port, 'host_ip') ?? '0.0.0.0',
    ...['published', 'target', 'protocol'].map((key) => childAt(port, key)?.value),
  ]),
);
