import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { VolumeExport } from '../../../../lib/agent/data/volumes/export.js';
import { RELAY_CHUNK_BYTES, largeAgentRequest } from '../../../../lib/protocol/wire/index.js';

describe("the parts of a volume's export", () => {
  let directory: string;

  before(() => {
    directory = mkdtempSync(path.join(tmpdir(), 'tepui-export-'));
    writeFileSync(path.join(directory, 'file'), Buffer.alloc(4 << 20, 'content'));
  });

  after(() => rmSync(directory, { recursive: true }));

  async function readParts(isLarge: boolean): Promise<Uint8Array[]> {
    const source = new VolumeExport(directory, true, { large_parts: isLarge });
    const parts: Uint8Array[] = [];
    for (let offset = 0; ; offset += parts.at(-1)!.length) {
      const { data } = await source.read(offset, new AbortController().signal);
      if (data === undefined) return parts;
      parts.push(data);
    }
  }

  it('are few if the master asks for large ones, and each fits into a call to another agent', async () => {
    const parts = await readParts(true);
    assert.ok(parts.length <= 10, `${parts.length} parts`);
    for (const volume of parts) {
      const sent = largeAgentRequest.encode({ agent_id: 'a1', without_root: false, volume });
      assert.equal(largeAgentRequest.decode(sent).volume!.length, volume.length);
    }
    assert.ok(Buffer.concat(parts).equals(Buffer.concat(await readParts(false))));
  });

  it('otherwise fit into the reply to a client', async () => {
    assert.ok((await readParts(false)).every(({ length }) => length <= RELAY_CHUNK_BYTES));
  });
});
