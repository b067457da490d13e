// The shares that clients fill at a master's process.
import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { TEAM_SHARES } from '../../../../lib/base/primitives/index.js';
import {
  UPLOAD_LIMITS,
  auditService,
  filesService,
  secretsService,
  softwareService,
  uploadsService,
  znodesService,
} from '../../../../lib/protocol/wire/index.js';
import { BUDGET_MB, type SharedMaster } from './shared-master.js';
import { MIB, fill, unless, type Member, type Trials } from './trial.js';

const [ARCHIVE_MB, AUDIT_ENTRIES] = [4, 40];
export const SCALED_DOWN = {
  software: { maxMbPerPrincipal: ARCHIVE_MB },
  audit: { maxChanges: AUDIT_ENTRIES },
};

const hex = (bytes: number): string => randomBytes(bytes).toString('hex');

export function putZnode(
  rig: SharedMaster,
  member: Member | 'admin',
  path: string,
  bytes: number,
): Promise<unknown> {
  const operations = [{ path, put: { data: Buffer.alloc(bytes) } }];
  return rig
    .call(member, znodesService.methods.transact, { transaction: { operations } })
    .then(({ refused }) => {
      if (refused !== undefined) throw Object.assign(new Error(refused.message), { code: refused.code });
    });
}

export async function deleteZnodes(rig: SharedMaster, member: Member | 'admin', path: string): Promise<void> {
  const transaction = { operations: [{ path, delete_all: {} }] };
  while ((await rig.call(member, znodesService.methods.readZnode, { path })).znode !== undefined)
    assert.equal(
      (await rig.call(member, znodesService.methods.transact, { transaction })).refused,
      undefined,
    );
}

function fillUploads(rig: SharedMaster, share: number, size: number): Promise<void> {
  const data = Buffer.alloc(Math.min(size, UPLOAD_LIMITS.partBytes));
  return fill(share, (member) =>
    unless('UPLOADS_FULL', () =>
      rig.call(member, uploadsService.methods.writeUpload, { id: hex(16), size, data }),
    ),
  );
}

function fillArchives(rig: SharedMaster, share: number, size: number): Promise<void> {
  return fill(share, (member) => {
    const data = randomBytes(size);
    const sha256 = createHash('sha256').update(data).digest('hex');
    return unless('SOFTWARE_FULL', () =>
      rig.call(member, softwareService.methods.writeSoftware, { sha256, size, data }),
    );
  });
}

export const AT_MASTER: Trials<SharedMaster> = {
  async stateBytes(rig) {
    await fill(TEAM_SHARES.stateBytes.team * BUDGET_MB - 1, (member, n) =>
      unless('QUOTA_EXCEEDED', () => putZnode(rig, member, `/full/${n}`, MIB)),
    );
    await deleteZnodes(rig, 'ann', '/full');
  },
  fileTransfers: (rig) =>
    fill(TEAM_SHARES.fileTransfers.team, (member) =>
      unless('RATE_LIMITED', () =>
        rig.call(member, filesService.methods.writeFile, { sha256: hex(32), size: 2000 }),
      ),
    ),
  uploadMb: (rig) => fillUploads(rig, TEAM_SHARES.uploadMb.team / 32, 32 * MIB),
  uploads: (rig) => fillUploads(rig, TEAM_SHARES.uploads.team, 1),
  archiveMb: (rig) => fillArchives(rig, ARCHIVE_MB * 4, MIB / 4),
  archives: (rig) => fillArchives(rig, TEAM_SHARES.archives.team, 100),
  emptyGroups: (rig) =>
    fill(TEAM_SHARES.emptyGroups.team / 100, async (member, n) => {
      const groups = Array.from({ length: 99 }, (_, i) => ({ id: `/g${n}/${i}` }));
      const response = await fetch(`http://${rig.http}/v2/groups`, {
        method: 'POST',
        headers: { authorization: `Bearer ${rig.tokens.get(member)}`, 'content-type': 'application/json' },
        body: JSON.stringify({ id: `/g${n}`, groups }),
      });
      const text = await response.text();
      assert.ok(response.ok || text.includes('A team may have'), text);
      return response.ok;
    }),
  async auditEntries(rig) {
    const change = (member: Member) =>
      rig.call(member, secretsService.methods.setSecret, { name: member, value: Buffer.of(1) });
    const kept = (1 - TEAM_SHARES.auditEntries.team) * AUDIT_ENTRIES - 1;
    for (let n = 0; n < kept; n++) await change('bob');
    for (let n = 0; n < 2 * AUDIT_ENTRIES; n++) await change(n % 2 === 0 ? 'ann' : 'amy');
    const { entries } = await rig.call('admin', auditService.methods.listEntries, { action: 'secret.write' });
    assert.equal(entries.filter(({ principal }) => principal.startsWith('bob')).length, kept);
  },
  async unreadReplyMb(rig) {
    const data = randomBytes(MIB);
    const { sha256 } = await rig.upload('ann', data);
    await rig.upload('bob', data);
    const { path, request } = filesService.methods.readFile;
    const session = rig.deafConnection();
    await fill(TEAM_SHARES.unreadReplyMb.team, (member) =>
      rig.askDeafly(session, member, path, request.encode({ sha256, offset: 0 })),
    );
    rig.hangUp();
  },
};
