import assert from 'node:assert/strict';
import { withHiddenCommandValues } from '../../../../lib/protocol/wire/index.js';
import {
  encodeSpec,
  parseSpec,
  specRefusals,
  withHiddenValues,
  type Spec,
} from '../../../../lib/workloads/spec/index.js';

const UPLOAD = 'ab'.repeat(16);

describe('hidden values', () => {
  it('include the ids of uploads, and each makes a valid spec that is refused', () => {
    const job = parseSpec(
      JSON.stringify({
        kind: 'job',
        name: 'j',
        command: 'true',
        env: { A: UPLOAD },
        envTemplates: { B: UPLOAD },
        files: [{ path: 'f', content: UPLOAD }],
        bundle: { sha256: 'c'.repeat(64), upload: UPLOAD },
        upload: UPLOAD,
      }),
    );
    const json = encodeSpec(withHiddenValues(job));
    assert.ok(!json.includes(UPLOAD), json);
    assert.deepEqual(
      specRefusals(parseSpec(json)).map(({ path }) => path.join('.')),
      ['env.A', 'envTemplates.B', 'files.0.content', 'command', 'bundle', 'upload'],
    );
    assert.deepEqual(specRefusals(job), []);
  });

  function installed(record: string): Spec {
    return parseSpec(
      JSON.stringify({ name: 's', command: 'true', annotations: { 'tepui.package': record } }),
    );
  }

  it("include the text that was set for a package's parameters, unless its endpoints or commands use it", () => {
    const kept = { nodes: 3, network: 'host', empty: [], version: '3.5' };
    const record = {
      name: 'spark',
      settings: { properties: 's3.key=hunter2', login: 'hunter2', nodes: '3', network: 'host', empty: '' },
      params: { properties: ['s3.key=hunter2'], login: 'hunter2', ...kept },
      operations: { endpoints: { web: '${{ params.network }} ${{ params.loginPort }} client.properties' } },
    };
    const hidden = withHiddenValues(installed(JSON.stringify(record)));
    assert.deepEqual(JSON.parse(hidden.annotations['tepui.package']!), {
      ...record,
      settings: { ...record.settings, properties: '(hidden)', login: '(hidden)' },
      params: { properties: ['(hidden)'], login: '(hidden)', ...kept },
    });
    assert.deepEqual(
      specRefusals(hidden).map(({ path }) => path),
      [['command'], ['annotations', 'tepui.package']],
    );
    assert.deepEqual(specRefusals(installed(JSON.stringify(record))), []);
  });

  it("leave an annotation that is no package's record", () => {
    for (const text of ['{', 'null', '{"settings":1}'])
      assert.equal(withHiddenValues(installed(text)).annotations['tepui.package'], text);
  });

  it("leave an executor's references to secrets and its downloads", () => {
    const reference = {
      name: 'A',
      type: 'SECRET',
      secret: { type: 'REFERENCE', reference: { name: 'a' } },
    } as const;
    const inline = {
      name: 'B',
      type: 'SECRET',
      secret: { type: 'VALUE', value: { data: Uint8Array.of(1) } },
    } as const;
    const uris = ['https://example.org/a', `upload://${UPLOAD}`, 'data:;base64,YQ=='];
    const { command } = withHiddenCommandValues({
      executor_id: { value: 'e' },
      command: { environment: { variables: [reference, inline] }, uris: uris.map((value) => ({ value })) },
    });
    assert.deepEqual(command, {
      environment: { variables: [reference, { name: 'B', value: '(hidden)' }] },
      uris: [uris[0], '(hidden)', '(hidden)'].map((value) => ({ value })),
    });
  });
});
