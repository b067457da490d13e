// Tags: slow
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { TEPUI } from '../../support/dev-cluster.js';
import { blocksOf, commandsOf, maskVaryingOutput, type Command } from '../../support/document.js';
import { eventually } from '../../support/eventually.js';
import { TIMEOUT_MS } from '../../support/init-cluster.js';
import { processesMentioning } from '../../support/processes.js';
import { suiteOffset } from '../../support/suite-offset.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TepuiProcess } from '../../support/tepui-process.js';

const PAGE = 'docs/guides/separate-processes.md';
const PLACEHOLDERS = {
  FINGERPRINT: /sha256:\w+/,
  ADMIN_TOKEN: /(?<=Admin token: +)\S+/,
  MASTER_TOKEN: /tepui_master_\w+/,
  AGENT_TOKEN: /tepui_agent_\w+/,
};

/** The hosts are directories and port offsets on 127.0.0.1, which the test adds to the page's commands as flags. */
describe(PAGE, function () {
  this.timeout(240_000);
  const directory = tempDirectory();
  const services = new Map<string, TepuiProcess>();
  const offsets = new Map(['host1', 'host2', 'host3'].map((host) => [host, suiteOffset(1)]));
  const printed = new Map<string, string>();
  const commands = blocksOf(PAGE)
    .filter(({ language }) => language === 'console')
    .flatMap((block) => commandsOf(block).map((command) => ({ ...command, host: block.where })));

  before(() => {
    mkdirSync(path.join(directory.path, 'bin'));
    symlinkSync(TEPUI, path.join(directory.path, 'bin', 'tepui'));
  });

  after(async () => {
    for (const [key, service] of services) if (key.endsWith('agent')) await service.end('SIGINT');
    await Promise.all([...services.values()].map((service) => service.end()));
    await eventually(() => processesMentioning(directory.path).length === 0, TIMEOUT_MS);
    directory.remove();
  });

  function translate(text: string, host: string): string {
    return text
      .replaceAll(
        /(host\d)\.example\.org:5060/g,
        (_, name: string) => `127.0.0.1:${5060 + offsets.get(name)!()}`,
      )
      .replaceAll(/host\d\.example\.org/g, '127.0.0.1')
      .replaceAll('/etc/tepui', path.join(directory.path, host))
      .replaceAll(/FINGERPRINT|[A-Z]+_TOKEN/g, (name) => printed.get(name) ?? name);
  }

  function envOf(host: string): Record<string, string> {
    const home = path.join(directory.path, host, 'home');
    return { HOME: home, XDG_CONFIG_HOME: '', XDG_STATE_HOME: '' };
  }

  async function shell(host: string, line: string): Promise<string> {
    const PATH = `${path.join(directory.path, 'bin')}:${path.dirname(process.execPath)}:${process.env['PATH']}`;
    const options = { env: { ...envOf(host), PATH }, cwd: directory.path, timeout: TIMEOUT_MS };
    return (await promisify(execFile)('sh', ['-c', line], options)).stdout;
  }

  async function startService(host: string, line: string): Promise<string> {
    const role = line.startsWith('tepui join agent') ? 'agent' : 'master';
    const place =
      role === 'agent'
        ? ['--set', 'listen.http=127.0.0.1:0']
        : ['--port-offset', String(offsets.get(host)!())];
    const args = [...line.split(' ').slice(1), '--dir', path.join(directory.path, host), ...place];
    const service = new TepuiProcess(args, { env: envOf(host) });
    services.set(`${host} ${role}`, service);
    await eventually(() => service.hasEnded || service.stdout.includes(`tepui ${role} --config`), TIMEOUT_MS);
    assert.ok(!service.hasEnded, service.stderr);
    for (const [name, pattern] of Object.entries(PLACEHOLDERS)) {
      if (!printed.has(name)) printed.set(name, pattern.exec(service.stdout)![0]);
    }
    return service.stdout;
  }

  async function perform({ host, line, output }: Command & { readonly host: string }): Promise<void> {
    const typed = translate(line, host);
    const got = await (/^tepui (init|join) /.test(line) ? startService(host, typed) : shell(host, typed));
    if (output.length > 0)
      assert.equal(maskVaryingOutput(got), maskVaryingOutput(translate(output.join('\n'), host)));
  }

  const count = async (host: string, command: string, pattern: RegExp): Promise<number> =>
    (await shell(host, command)).match(pattern)?.length ?? 0;

  function mastersKnownOn(host: string): number {
    const files = ['agent.yaml', 'agent-keys/masters.json'].map((name) =>
      path.join(directory.path, host, name),
    );
    const text = files.filter((file) => existsSync(file)).map((file) => readFileSync(file, 'utf8'));
    return [...offsets.values()].filter((offset) => text.join().includes(`:${5060 + offset()}`)).length;
  }

  it('has at most ten commands, which work as they are written', async () => {
    assert.ok(commands.length <= 10, `${commands.length} commands`);
    for (const command of commands) await perform(command);
    await eventually(
      async () => (await count('host1', 'tepui status --json', /"voter":true/g)) === 3,
      TIMEOUT_MS,
    );
    await eventually(async () => (await count('client', 'tepui agents', /registered/g)) === 3, TIMEOUT_MS);
  });

  it('leaves no join token on the command line of a process', function () {
    if (process.platform !== 'linux') return;
    for (const { pid } of services.values())
      assert.match(readFileSync(`/proc/${pid}/cmdline`, 'utf8'), /^tepui (master|agent) --config \S+$/);
  });

  it('survives the loss of the host that the others joined at', async () => {
    for (const host of ['host2', 'host3']) await eventually(() => mastersKnownOn(host) > 1, TIMEOUT_MS);
    await services.get('host1 master')!.end('SIGKILL');
    await services.get('host1 agent')!.end('SIGINT');
    // A task that is sent to the stopped agent before the leader has noticed is lost.
    await eventually(async () => {
      const states = (await shell('client', 'tepui agents')).match(/\ba\d .*/g)?.join('\n') ?? '';
      assert.deepEqual(states.match(/^a\d(?= .* registered)/gm)?.sort(), ['a2', 'a3'], states);
      return true;
    }, TIMEOUT_MS);
    const run = 'tepui run --timeout 60 --instances 2 -- true | tail -n 1';
    assert.equal(await shell('client', run), '2 finished, 0 failed, 0 lost\n');
  });
});
