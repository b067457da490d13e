import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { LOCAL_FILES, loadProject } from '../../../../../lib/workloads/spec-files/compose/load/index.js';
import { composeSpecs } from '../../../../../lib/workloads/spec-files/read/index.js';
import { instanceHash } from '../../../../../lib/workloads/spec/canonical.js';
import { withHiddenValues, type ServiceSpec, type Spec } from '../../../../../lib/workloads/spec/index.js';
import { tempDirectory } from '../../../../support/temp-directory.js';

describe("a Compose service's values from variables", () => {
  const scratch = tempDirectory();
  after(() => scratch.remove());

  function read(keys: object, TOKEN = 'hunter2', deployed?: Spec): Spec {
    const file = path.join(scratch.path, 'compose.yaml');
    fs.writeFileSync(file, JSON.stringify({ services: { app: { image: 'app', ...keys } } }));
    const options = {
      paths: [file],
      workingDirectory: scratch.path,
      environment: { TOKEN },
      projectName: 'shop',
    };
    const answers = deployed && { deployed: new Map([[deployed.name, deployed]]) };
    return composeSpecs(loadProject(options, LOCAL_FILES), answers ?? {}).loaded[0]!.spec;
  }

  it('are hidden in its labels, annotations, commands and checks, and its other labels stay', () => {
    const hidden = withHiddenValues(
      read({
        labels: ['auth=Bearer ${TOKEN}', 'tier=${TIER:-front}', 'price=$$5'],
        annotations: { note: '$TOKEN' },
        deploy: { labels: { old: '${UNSET:-$TOKEN}' } },
        entrypoint: 'serve --token $TOKEN',
        healthcheck: { test: 'ping $TOKEN' },
        'x-tepui': {
          ready: { command: 'ready $TOKEN' },
          sidecars: [{ name: 's', image: 'a', args: ['$TOKEN'] }],
        },
      }),
    );
    assert.doesNotMatch(JSON.stringify(hidden), /hunter2/);
    const { auth, tier, price } = hidden.labels;
    assert.deepEqual([auth, tier, price], ['(hidden)', 'front', '$5']);
  });

  it('get a mark that restarts no instance', () => {
    const [marked, plain] = ['$TOKEN', 'hunter2'].map((auth) => read({ labels: { auth } }) as ServiceSpec);
    assert.notDeepEqual(marked!.labels, plain!.labels);
    assert.equal(instanceHash(marked!), instanceHash(plain!));
  });

  it('leave a deployed job as it is, until the value changes', () => {
    const job = (auth: string) => ({ labels: { auth }, 'x-tepui': { kind: 'job' } });
    const deployed = read(job('hunter2'));
    assert.deepEqual(read(job('$TOKEN'), 'hunter2', deployed), deployed);
    const changed = read(job('$TOKEN'), 'new', deployed);
    assert.equal(withHiddenValues(changed).labels['auth'], '(hidden)');
    assert.deepEqual(read(job('$TOKEN'), 'new', changed), changed);
  });
});
