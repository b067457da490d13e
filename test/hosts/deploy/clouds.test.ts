// Nothing here reaches a cloud or executes the cloud-init file.
import assert from 'node:assert/strict';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { parse } from 'yaml';
import { condaPackage, pipPackage, runTool } from '../../compat/frameworks/install.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { DEPLOY, inToolsRoot, runOffline, virtualEnvironment } from './support/tools.js';

const CLOUD = path.join(DEPLOY, 'cloud');
const PROVIDERS = { aws: 'aws=6.46.0', google: 'google=7.9.0', azure: 'azurerm=4.67.0' };

describe('the cloud templates', () => {
  let scratch: ReturnType<typeof tempDirectory>;

  function tofu(module: string, ...args: readonly string[]): string {
    const program = path.join(condaPackage('opentofu=1.11.5'), 'tofu');
    return runOffline(program, [`-chdir=${path.join(scratch.path, module)}`, ...args, '-no-color'], {
      HOME: scratch.path,
    });
  }

  function saved(name: string, text: string): string {
    writeFileSync(path.join(scratch.path, name), text);
    return path.join(scratch.path, name);
  }

  before(() => {
    scratch = tempDirectory();
    cpSync(CLOUD, scratch.path, { recursive: true });
  });

  after(() => scratch.remove());

  it("are in OpenTofu's format", () => {
    assert.equal(tofu('.', 'fmt', '-check', '-recursive'), '');
  });

  for (const [module, provider] of Object.entries(PROVIDERS)) {
    it(`have a module for ${module} that OpenTofu validates`, () => {
      tofu(
        module,
        'init',
        `-plugin-dir=${path.join(condaPackage(`terraform-provider-${provider}`), '../plugins')}`,
      );
      assert.match(tofu(module, 'validate'), /The configuration is valid\./);
    });
  }

  it("pass the AWS module's tests with a mock provider", () => {
    assert.match(tofu('aws', 'test'), /3 passed, 0 failed/);
  });

  it('have a CloudFormation template that passes cfn-lint, and needs no S3 bucket', () => {
    const template = runTool(process.execPath, [path.join(CLOUD, 'cloudformation.mjs')]);
    assert.ok(template.length < 51_200);
    const lint = path.join(virtualEnvironment('cfn-lint==1.64.0'), 'bin/cfn-lint');
    assert.equal(runOffline(lint, [saved('tepui.json', template)]).trim(), '');
  });

  it('have a cloud-init file that passes `cloud-init schema`', () => {
    assert.match(
      inToolsRoot(scratch.path, [CLOUD], `cloud-init schema --config-file ${CLOUD}/cloud-init.yaml`),
      /^Valid/,
    );
  });

  it('have a script and a unit in that file that pass ruff and systemd-analyze', () => {
    const text = readFileSync(path.join(CLOUD, 'cloud-init.yaml'), 'utf8');
    const files = (parse(text) as { write_files: { path: string; content: string }[] }).write_files;
    const [, unit, script] = files.map((file) => saved(path.basename(file.path), file.content));
    const rules = 'check --no-cache --isolated --line-length 110 --select E,F,W,I,B,UP'.split(' ');
    assert.match(
      runOffline(path.join(pipPackage('ruff==0.17.8'), 'bin/ruff'), [...rules, script!]),
      /All checks passed/,
    );
    assert.equal(runOffline('systemd-analyze', ['verify', '--recursive-errors=no', unit!]), '');
  });
});
