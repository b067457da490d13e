import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { stringify } from 'yaml';
import { checkSharing } from '../../../../../lib/interfaces/cli/compose/other-projects.js';
import { LOCAL_FILES, loadProject } from '../../../../../lib/workloads/spec-files/compose/load/index.js';
import { parseSpec, type Spec } from '../../../../../lib/workloads/spec/index.js';
import {
  composeSpecs,
  type ComposeAnswers,
  type ComposeSpecs,
} from '../../../../../lib/workloads/spec-files/read/index.js';
import { tempDirectory } from '../../../../support/temp-directory.js';

const app = (keys: object, top: object = {}): object => ({
  services: { app: { image: 'app:1', ...keys } },
  ...top,
});
const specsOf = ({ loaded }: ComposeSpecs): Spec[] => loaded.map(({ spec }) => spec);
const deployed = (...specs: Spec[]): ComposeAnswers => ({
  deployed: new Map(specs.map((one) => [one.name, one])),
});

describe('a Compose project', () => {
  const scratch = tempDirectory();

  function read(files: object[], answers: ComposeAnswers = {}, projectName = 'shop'): ComposeSpecs {
    const paths = files.map((_, i) => path.join(scratch.path, `${i}.yaml`));
    files.forEach((content, i) => fs.writeFileSync(paths[i]!, stringify(content)));
    const options = { paths, workingDirectory: scratch.path, environment: {}, projectName };
    return composeSpecs(loadProject(options, LOCAL_FILES), answers);
  }

  const first = (...files: object[]): Spec => specsOf(read(files))[0]!;
  const withDriver = (driver_opts: object): object =>
    app({ volumes: ['data:/data'] }, { volumes: { data: { driver_opts } } });

  before(() => {
    fs.writeFileSync(path.join(scratch.path, 'site.conf'), 'a = 1\n');
    fs.mkdirSync(path.join(scratch.path, 'data'));
    fs.writeFileSync(
      path.join(scratch.path, '.env'),
      `TOP=$PWD\nBELOW="\${TOP}/data"\nFIXED=${scratch.path}\n`,
    );
  });
  after(() => scratch.remove());

  describe('with a bind of ${PWD}', () => {
    it('gets the specs of a relative path', () => {
      const binds = (top: string): Spec[] =>
        specsOf(
          read([
            app({
              volumes: [
                `${top}/site.conf:/etc/site.conf:ro`,
                { type: 'bind', source: `${top}/data/`, target: '/data' },
              ],
            }),
          ]),
        );
      for (const top of ['${PWD}', '$PWD', '${ROOT:-$PWD}', '${PWD}/data/..', '$TOP', '${BELOW}/..'])
        assert.deepEqual(binds(top), binds('.'));
      assert.deepEqual(binds('$FIXED'), binds(scratch.path));
    });

    it('keeps a path on the agent that is deployed, even if it does not exist here', () => {
      const files = [app({ volumes: ['${PWD}/other.conf:/c:ro'] })];
      const stored = parseSpec({
        name: 'shop/app',
        image: 'app:1',
        mounts: [`${scratch.path}/other.conf:/c:ro`],
      });
      for (const answers of [{}, deployed(stored)])
        assert.deepEqual(specsOf(read(files, answers))[0]!.mounts, stored.mounts);
      assert.throws(() => read(files, deployed()), /\.\/other.conf does not exist/);
      assert.match(
        read(files).warnings.join(),
        /^(?!.*is a path on the agent).*only if it is already deployed/,
      );
      assert.match(read(files, deployed(stored)).warnings.join(), /is a path on the agent/);
    });
  });

  describe('with an override file', () => {
    const port = (host: string): object => ({ name: 'web', lb: { hosts: [host] } });

    it('changes the items of x-tepui that it names, and replaces commands', () => {
      const merged = first(
        app({
          'x-tepui': {
            ports: [{ ...port('a.example'), containerPort: 80 }],
            args: ['a'],
            tmpfs: ['/t', '/u'],
            files: [{ path: 'f', from: 'site.conf' }],
          },
        }),
        app({
          'x-tepui': {
            ports: [port('b.example'), 'more'],
            args: ['b'],
            tmpfs: ['/t:size=1m'],
            files: [{ path: 'f', content: 'b' }],
          },
        }),
      );
      const whole = {
        ports: [{ ...port('b.example'), containerPort: 80 }, 'more'],
        args: ['b'],
        tmpfs: ['/t:size=1m', '/u'],
        files: [{ path: 'f', content: 'b' }],
      };
      assert.deepEqual(merged, first(app({ 'x-tepui': whole })));
    });

    it('is refused if one file has a port twice', () => {
      assert.throws(
        () => first(app({ 'x-tepui': { ports: ['web'] } }), app({ 'x-tepui': { ports: ['web', 'web'] } })),
        /appears twice/,
      );
    });
  });

  describe('with driver_opts', () => {
    it('mounts an NFS share, and gets no volume', () => {
      const specs = specsOf(
        read([withDriver({ type: 'nfs4', o: 'addr=fd00::1,soft,bg,ro', device: ':/export' })]),
      );
      assert.deepEqual(
        specs.map(({ networkShares, sharedVolumes }) => [...networkShares, ...sharedVolumes]),
        [
          [
            {
              type: 'nfs',
              source: '[fd00::1]:/export',
              path: '/data',
              options: 'soft,vers=4',
              readOnly: true,
              noCopy: false,
            },
          ],
        ],
      );
    });

    it('keeps a CIFS password in a secret, whose change replaces the instances', () => {
      const files = [
        withDriver({ type: 'cifs', o: 'addr=nas.lan,password=hun,,ter2,username=u', device: '//nas/media' }),
      ];
      const project = read(files);
      const { source, options, passwordSecret = '' } = specsOf(project)[0]!.networkShares[0]!;
      assert.deepEqual([source, options], ['//nas.lan/media', 'username=u']);
      assert.deepEqual(
        project.needs.secrets.map(({ name, value }) => [name, String(value)]),
        [[passwordSecret, 'hun,ter2']],
      );
      assert.doesNotMatch(JSON.stringify([specsOf(project), project.warnings, project.notes]), /ter2/);
      const at = (version: number): Spec[] =>
        specsOf(read(files, { secretVersions: { [passwordSecret]: version } }));
      assert.notDeepEqual(at(1), at(2));
    });

    it('reads `o: bind` as a bind', () => {
      for (const device of ['/srv/data', './data', '${PWD}/data'])
        assert.deepEqual(
          first(withDriver({ type: 'none', o: 'bind', device })),
          first(app({ volumes: [`${device}:/data`] })),
        );
    });

    it('is refused if a comma has split a password, whose rest would be shown as an option', () => {
      const cifs = (o: string): Spec => first(withDriver({ type: 'cifs', device: '//nas/x', o }));
      for (const rest of ['Ret9', 'horse', 'horse=9'])
        assert.throws(
          () => cifs(`username=u,password=sec,${rest}`),
          /^(?!.*(?:Ret9|horse)).*write each comma/,
        );
      assert.equal(cifs('password=sec,nobrl,vers=3').networkShares[0]!.options, 'nobrl,vers=3');
    });

    it('is refused without a server', () => {
      assert.throws(
        () => first(withDriver({ type: 'nfs', device: ':/export' })),
        /driver_opts: name no server/,
      );
    });
  });

  describe('under a second name', () => {
    const named = (more: object = {}): object[] => [
      app({ volumes: ['data:/data'] }, { volumes: { data: { name: 'shop-data', ...more } } }),
    ];
    const beside = (original: object[], files: object[], answers: ComposeAnswers = {}) =>
      checkSharing(read(files, answers, 'staging'), specsOf(read(original)));

    it("does not begin to write to the first one's volume, unless that is external", () => {
      assert.throws(
        () => beside(named(), named()),
        /volumes.data: .* has the data of shop\/app.*external: true/,
      );
      assert.deepEqual(beside(named(), named({ external: true })), { warnings: [], notes: [] });
    });

    it('is refused a path above the first one too, and is told of data that a deleted project has left', () => {
      const below = [{ ...named()[0], ...app({ volumes: ['data:/data/17'] }) }];
      assert.throws(() => beside(below, named()), /has the data of shop\/app.*read-only or at another path/);
      const notes = (answers: ComposeAnswers): string =>
        checkSharing(read(named(), answers), [], {
          usedVolumes: new Set(['volumes/shop-data']),
        }).notes!.join();
      assert.match(notes({}), /already has data/);
      assert.equal(notes(deployed(...specsOf(read(named())))), '');
    });

    it('gets a note if it already shares the volume, as does an unrelated project', () => {
      const other = [{ ...named()[0], services: { indexer: { image: 'indexer', volumes: ['data:/in'] } } }];
      for (const found of [
        beside(named(), named(), deployed(...specsOf(read(named(), {}, 'staging')))),
        beside(named(), other),
      ])
        assert.match(found.notes!.join(), /shares the volume volumes\/shop-data with shop\/app/);
    });

    it('is warned of the secrets, networks and paths that both would use', () => {
      const files = [
        app(
          { secrets: ['key'], volumes: ['/srv/shop:/data'] },
          { secrets: { key: { name: 'key', file: 'site.conf' } }, networks: { default: { name: 'net' } } },
        ),
      ];
      assert.match(beside(files, files).warnings!.join(), /files in \/srv\/shop.*secret key.*network net/);
    });
  });
});
