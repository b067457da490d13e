import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { Readable } from 'node:stream';
import { TreeReader, admit } from '../../../lib/agent/common/confined/index.js';
import { VolumeExport } from '../../../lib/agent/data/volumes/export.js';
import { VolumeImport, type VolumeImportOptions } from '../../../lib/agent/data/volumes/import.js';
import { packTar } from '../../../lib/agent/data/volumes/tar.js';
import { Operator } from '../../../lib/client/index.js';
import { RELAY_CHUNK_BYTES, authService, type api } from '../../../lib/protocol/wire/index.js';
import { debianPackages } from '../../support/debian-packages.js';
import { eventually } from '../../support/eventually.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TIMEOUT_MS, VolumeCluster } from '../../support/volume-cluster.js';

const NOBODY = 65_534;
const UNPRIVILEGED = String.raw`
  mkdir dir; echo x > file; touch dir/plain; ln file hard
  setfattr -n 'user.a=b%3D' -v 0x000aff00 file; setfattr -n user.empty file; setfattr -n "$(printf 'user.caf\351')" -v 1 dir
  setfattr -n "user.$(printf '=%.0s' $(seq 250))" -v long .
  chmod 440 file; setfacl -m u:daemon:rw,g:4242:r file; setfacl -m d:u:4243:rwx dir; setfacl -m u:4244:rwx,d:g:4245:rx .`;
const PRIVILEGED = `
  echo x > tool; ln -s tool link; chown 12:13 tool; chmod 4755 tool
  setfattr -n security.capability -v 0x0100000200040000000000000000000000000000 tool
  setfattr -h -n trusted.note -v 1 link`;
const EVERYTHING = PRIVILEGED + UNPRIVILEGED;

function sh(directory: string, script: string, input?: Buffer): Buffer {
  return execFileSync('sh', ['-ec', script], { cwd: directory, input });
}

/** Every mode and extended attribute, as the host's own tools see them. */
function listing(directory: string): string {
  const script = 'for f in $(find . | sort); do stat -c "%n %a" $f; getfattr -h -d -m - -e hex $f; done';
  return sh(directory, script).toString('latin1');
}

async function onFileSystem(type: string, directory: string, use: () => Promise<void>): Promise<void> {
  execFileSync('mount', ['-t', type, type, directory]);
  try {
    await use();
  } finally {
    execFileSync('umount', ['-l', directory]);
  }
}

async function pack(directory: string): Promise<{ data: Buffer; digest: string }> {
  const reader = new TreeReader(directory);
  const chunks = (await Readable.from(packTar(reader.entries(), RELAY_CHUNK_BYTES)).toArray()) as Buffer[];
  assert.ok(chunks.every(({ length }) => length <= RELAY_CHUNK_BYTES));
  return { data: Buffer.concat(chunks), digest: reader.digest };
}

/** Returns the warnings. */
async function unpack(
  directory: string,
  write: Partial<api.VolumeCall>,
  options: Partial<VolumeImportOptions> = {},
): Promise<string> {
  const work = new VolumeImport(directory, {
    exact: false,
    privileged: true,
    maxBytes: Infinity,
    ...options,
  });
  const call = { offset: 0, last: true, digest: '', privileged: true, ...write } as api.VolumeCall;
  return (await work.write(call, new AbortController().signal)).warnings!.join('\n');
}

describe('extended attributes and ACLs in the archive of a volume', () => {
  let temporary: ReturnType<typeof tempDirectory>;
  let source: string;

  function tree(script: string = '', parent: string = temporary.path): string {
    const directory = fs.mkdtempSync(`${parent}/`);
    sh(directory, script);
    return directory;
  }

  before(() => {
    debianPackages('acl', 'attr');
    temporary = tempDirectory();
    fs.chmodSync(temporary.path, 0o755);
    source = tree(EVERYTHING);
  });
  after(() => temporary.remove());

  it('are unpacked by GNU tar', async () => {
    const copy = tree();
    sh(copy, "tar -x --acls --xattrs --xattrs-include='*'", (await pack(source)).data);
    assert.equal(listing(copy), listing(source));
  });

  it("are read from GNU tar's archives in any order, and none is inherited", async () => {
    for (const names of ['.', '--no-recursion dir file hard dir/plain tool link .']) {
      const copy = tree('setfacl -m d:u:99:rwx .');
      assert.equal(await unpack(copy, { data: sh(source, `tar -c --xattrs --acls ${names}`) }), '');
      assert.equal(listing(copy), listing(source));
    }
  });

  it('lose the entries of an ACL that have only a name, with a warning', async () => {
    const copy = tree();
    assert.match(await unpack(copy, { data: sh(source, 'tar -c --acls file') }), /a name but no id.*"file"/);
    assert.equal(
      String(sh(copy, 'getfacl -cn file')),
      'user::r--\ngroup::r--\ngroup:4242:r--\nmask::rw-\nother::---\n\n',
    );
  });

  it('fail the verification if one of them differs', async () => {
    const { data, digest } = await pack(source);
    assert.equal(await unpack(tree(), { data, digest }, { exact: true }), '');
    for (const change of [
      'setfattr -x user.empty file',
      'setfattr -h -n trusted.note -v 2 link',
      'setfacl -k dir',
      'setfacl -k .',
      'setfacl -x u:4244 .',
    ]) {
      const changed = await pack(tree(`${EVERYTHING}; ${change}`));
      await assert.rejects(unpack(tree(), { ...changed, digest }, { exact: true }), /copy differs/, change);
    }
  });

  it('give no privileges once a limited caller has sent a part of the archive', async () => {
    const copy = tree();
    await unpack(copy, { data: (await pack(source)).data, privileged: false });
    assert.doesNotMatch(listing(copy), /security\.|trusted\.|tool 4755/);
  });

  it('may be larger than a chunk, count towards the size, and have a limit', async () => {
    const disk = tree();
    const large = (count: number): string =>
      tree(`for i in $(seq ${count}); do setfattr -n trusted.$i -v ${'x'.repeat(60_000)} .; done`, disk);
    await onFileSystem('tmpfs', disk, async () => {
      const [original, copy] = [large(4), tree('', disk)];
      await unpack(copy, await pack(original), { exact: true });
      assert.equal(listing(copy), listing(original));
      await assert.rejects(unpack(tree(), await pack(original), { maxBytes: 200_000 }), /volume's size/);
      await assert.rejects(
        new VolumeExport(large(9), true).read(0, new AbortController().signal),
        /beyond 512 KiB/,
      );
    });
  });

  it("are left out of an import on a file system without them, and the mask does not become the group's rights", async () => {
    const disk = tree();
    await onFileSystem('ramfs', disk, async () => {
      const warnings = await unpack(disk, { data: (await pack(source)).data });
      assert.match(warnings, /left out an ACL, because the agent's file system does not support it/);
      assert.equal(String(sh(disk, 'stat -c %a . file')), '700\n440\n');
    });
  });

  it("do not stop a move to such a file system if they are only the agent's own", async () => {
    const [admitted, disk] = [tree('touch file'), tree()];
    admit(admitted, [33, 70]);
    await onFileSystem('ramfs', disk, async () => {
      assert.match(await unpack(disk, await pack(admitted), { exact: true }), /left out an ACL/);
    });
  });

  it('are moved by an agent that is not root, unless they need root', async () => {
    const ordinary = tree(UNPRIVILEGED);
    const [allowed, refused] = [await pack(ordinary), await pack(source)];
    const [copy, failed] = [tree(`chown ${NOBODY} .`), tree(`chown ${NOBODY} .`)];
    process.seteuid!(NOBODY);
    try {
      await unpack(copy, allowed, { exact: true });
      await assert.rejects(unpack(failed, refused, { exact: true }), /cannot keep .* the agent is not root/);
    } finally {
      process.seteuid!(0);
    }
    assert.equal(listing(copy), listing(ordinary));
  });
});

describe("extended attributes and ACLs of a service's volume", function () {
  this.timeout(300_000);
  let cluster: VolumeCluster;
  let original: string;
  const present = async (): Promise<string> => listing(await cluster.file('db', ''));

  before(async () => {
    debianPackages('acl', 'attr');
    cluster = await VolumeCluster.start({ masters: 1, agents: 2, secure: true });
    await cluster.deploy('db', 'exec sleep 600');
    sh(await cluster.file('db', ''), EVERYTHING);
    original = await present();
  });
  after(() => cluster.stop());

  it('stop a move to a file system without them, and survive any other', async () => {
    const to = (await cluster.volumeOf('db')).agentName === 'a1' ? 'a2' : 'a1';
    const disk = path.join(cluster.dir, to, 'volumes');
    const hasOneCopy = (): boolean => cluster.directories('db').length === 1;
    fs.mkdirSync(disk, { recursive: true });
    await onFileSystem('ramfs', disk, async () => {
      assert.match(
        (await cluster.tepui('services move db 0')).out,
        /stays on .* cannot keep the attribute "user/,
      );
      await eventually(hasOneCopy, TIMEOUT_MS);
    });
    await cluster.succeeds('services move db 0');
    await cluster.healthy('db');
    await eventually(hasOneCopy, TIMEOUT_MS);
    assert.equal(await present(), original);
  });

  it('are imported without privileges by an operator, and whole by an administrator', async () => {
    const archive = path.join(cluster.dir, 'db.tar');
    await cluster.stopService('db');
    await cluster.succeeds(`volumes export db 0 -f ${archive}`);
    const { token } = await cluster.operator.invoke(authService.methods.createToken, {
      principal: 'team',
      policies: ['operator'],
    });
    const limited = new Operator({ ...cluster.connection, token, timeoutMs: TIMEOUT_MS });
    const { warnings } = await limited.volumeData
      .import(await cluster.volumeOf('db'), [fs.readFileSync(archive)], { replace: true })
      .finally(() => limited.close());
    assert.deepEqual(warnings.toSorted(), [
      'left out a file capability, which only a privileged caller may import: "./tool"',
      'left out a trusted.* attribute, which only a privileged caller may import: "./link"',
      'removed a set-uid or set-gid bit: "./tool"',
    ]);
    const unprivileged = original
      .replaceAll(/# file: (?:tool|link)\n.*\n\n/g, '')
      .replace('tool 4755', 'tool 755');
    assert.equal(await present(), unprivileged);
    await cluster.succeeds(`volumes import db 0 -f ${archive} --yes`);
    assert.equal(await present(), original);
  });
});
