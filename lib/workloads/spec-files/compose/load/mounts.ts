/** Reads a service's `volumes` and `devices`. */
import path from 'node:path';
import { quoted } from '../../../../base/documents/index.js';
import { labels } from './pairs.js';
import { absolutePath } from './paths.js';
import type { ComposeMount } from './project.js';
import {
  replacedByIdentity,
  oneOf,
  refined,
  section,
  sequence,
  shortOrLong,
  text,
  type Reader,
} from './readers.js';
import { boolean, bytes, fileMode } from './scalars.js';
import { mapField, sectionFrom, textAt, withDefaults, withFields, type YamlTree } from './tree.js';

const PROPAGATION = /^r?(?:private|shared|slave)$/;
const OTHER_OPTIONS = /^(?:r[ow]|nocopy|[zZ]|cached|delegated|consistent|)$/;

const short: Reader = refined(text, (tree, loading) => {
  const written = textAt(tree)!;
  // The colon after a Windows drive letter is not a separator.
  const drive = /^[a-z]:(?=[\\/].*:)/i.exec(written)?.[0] ?? '';
  const parts = written.slice(drive.length).split(':');
  parts[0] = drive + parts[0]!;
  if (parts.length > 3 || parts.includes(''))
    return loading.refuse(
      tree,
      `${quoted(written)} must be [SOURCE:]TARGET[:OPTIONS], such as ./site:/srv/site:ro, with no part empty`,
    );
  const [source, target, flags = ''] = parts.length === 1 ? [undefined, ...parts] : parts;
  const options = flags.split(',');
  for (const option of options.filter((one) => !PROPAGATION.test(one) && !OTHER_OPTIONS.test(one)))
    loading.warn(
      tree,
      `the option ${quoted(option)} is unknown, and is ignored. Write ro to mount it read-only`,
    );
  const isBind = /^(?:[./~]|\\\\|[a-z]:)/i.test(source ?? '');
  const bind = sectionFrom(tree, {
    propagation: options.findLast((option) => PROPAGATION.test(option)),
    selinux: options.findLast((option) => /^z$/i.test(option)),
  });
  return sectionFrom(tree, {
    type: isBind ? 'bind' : 'volume',
    source,
    target,
    read_only: options.findLast((option) => /^r[ow]$/.test(option)) === 'ro' || undefined,
    bind:
      isBind || options.some((option) => PROPAGATION.test(option) || /^z$/i.test(option)) ? bind : undefined,
    volume: options.includes('nocopy') ? sectionFrom(tree, { nocopy: true }) : undefined,
  });
});

const long: Reader = section<ComposeMount>(
  {
    type: oneOf('bind', 'volume', 'tmpfs', 'cluster', 'npipe', 'image'),
    source: text,
    target: text,
    read_only: boolean,
    consistency: text,
    bind: section<ComposeMount['bind']>({
      propagation: text,
      create_host_path: boolean,
      recursive: oneOf('enabled', 'disabled', 'writable', 'readonly'),
      selinux: oneOf('z', 'Z'),
    }),
    volume: section<ComposeMount['volume']>({ labels, nocopy: boolean, subpath: text }),
    tmpfs: section<ComposeMount['tmpfs']>({ size: bytes, mode: fileMode }),
    image: section<ComposeMount['image']>({ subpath: text }),
  },
  'type',
  'target',
);

const mount: Reader = refined(shortOrLong(short, long), (written, loading) => {
  const target = path.posix.normalize(textAt(written, 'target') ?? '').replace(/(?<=.)\/$/, '');
  const tree = mapField(withFields(written, { target }), 'bind', (bind) =>
    withDefaults(bind, { create_host_path: true }),
  );
  const hasSource = (textAt(tree, 'source') ?? '') !== '';
  if (textAt(tree, 'type') !== 'bind') return hasSource ? tree : withFields(tree, { source: undefined });
  if (!hasSource) return loading.refuse(tree, 'a bind needs a source: the path to mount');
  return mapField(tree, 'source', (source) => absolutePath(source, loading));
});

function byTarget(item: YamlTree): string {
  return textAt(item, 'target') ?? textAt(item, 'source') ?? '';
}

export const mounts: Reader = replacedByIdentity(sequence(mount), byTarget);

const shortDevice: Reader = refined(text, (tree, loading) => {
  const [source, target = '', permissions = 'rwm', ...rest] = textAt(tree)!.split(':');
  if (rest.length > 0) return loading.refuse(tree, 'must be SOURCE[:TARGET[:PERMISSIONS]]');
  return sectionFrom(tree, { source, target: target || source, permissions });
});

export const devices: Reader = replacedByIdentity(
  sequence(shortOrLong(shortDevice, section({ source: text, target: text, permissions: text }, 'source'))),
  byTarget,
);
