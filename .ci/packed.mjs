// Installs Tepui outside the checkout in each documented way, and runs `tepui dev` and `tepui run` from there.
// The git URL installs the last commit, without uncommitted changes.
import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { pathToFileURL } from 'node:url';
import { leaseOffset } from '../dist/chaos/cluster/ports.js';

const root = mkdtempSync(path.join(tmpdir(), 'tepui-packed-'));
const lease = await leaseOffset(3, 2);
// TEPUI_* variables could name another cluster.
const env = {
  ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('TEPUI_'))),
  XDG_STATE_HOME: path.join(root, 'state'),
};

function run(command, args, cwd) {
  return execFileSync(command, args, { cwd, env, encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] });
}

function pack(source) {
  const name = run('npm', ['pack', '--silent', source], root).trim().split('\n').at(-1);
  return path.join(root, name);
}

function install(cwd, ...args) {
  run('npm', ['install', '--no-audit', '--no-fund', '--loglevel=error', ...args], cwd);
}

function directory(name) {
  mkdirSync(path.join(root, name));
  return path.join(root, name);
}

/** Starts a dev cluster, runs two tasks on it without naming its addresses, and stops it. */
async function tryCluster(how, tepui, cwd) {
  const dev = spawn(tepui, ['dev', '--json', '--port-offset', String(lease.start)], {
    cwd,
    env,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const exited = once(dev, 'exit');
  try {
    const [line] = await Promise.race([
      once(createInterface({ input: dev.stdout }), 'line'),
      exited.then(([code]) => assert.fail(`tepui dev exited with ${code}`)),
    ]);
    const output = run(tepui, ['run', '--name', 'hello', '--instances', '2', '--', 'echo', 'hello'], cwd);
    for (const task of ['hello-0', 'hello-1']) assert.match(output, new RegExp(`${task}.*finished`, 'i'));
    const home = `http://${JSON.parse(line).masters[0].http}/`;
    const script = /src="([^"]+)"/.exec(await (await fetch(home)).text())?.[1];
    assert.equal((await fetch(home + script)).status, 200, "the package lacks the web UI's files");
    console.log(`${how}: tepui dev, tepui run and the web UI work`);
  } finally {
    dev.kill('SIGINT');
    await exited;
  }
}

/** The package holds every source of the Java driver, and `tepui driver jar` gets as far as calling the compiler. */
function tryDriver(installed) {
  for (const file of run('git', ['ls-files', 'drivers/java'], '.').trim().split('\n')) {
    assert.ok(existsSync(path.join(installed, file)), `the package lacks ${file}`);
  }
  const jars = directory('jars');
  writeFileSync(path.join(jars, 'mesos.jar'), 'org/apache/mesos/SchedulerDriver.class');
  const { stderr } = spawnSync(path.join(installed, 'bin/tepui'), ['driver', 'jar', '--for', jars], {
    env: { ...env, JAVA_HOME: jars },
    encoding: 'utf8',
  });
  assert.match(stderr, /needs a JDK/);
}

/** A client starts from the package's bundle, and so leaves compiled code beside it. */
function checkBundle(installed) {
  const files = readdirSync(path.join(installed, 'dist/bundle/client'));
  assert.ok(
    files.some((file) => file.endsWith('.v8')),
    'the commands did not start from the bundle',
  );
}

/** The package names the commit that it was built from. */
function checkCommit(tepui) {
  const commit = run('git', ['rev-parse', 'HEAD'], '.').slice(0, 8);
  assert.match(run(tepui, ['--version'], root), new RegExp(`\\+${commit}\\b`));
}

function tryChaos(tepui, cwd) {
  execFileSync(tepui, ['chaos', 'run', 'smoke', '--report', 'out'], { cwd, env, stdio: 'inherit' });
  assert.match(readFileSync(path.join(cwd, 'out/index.html'), 'utf8'), /<h1 class="passed">/);
  assert.equal(JSON.parse(run(tepui, ['chaos', 'check', 'out', '--json'], cwd)).verdict, 'passed');
  console.log('tepui chaos run smoke passes and writes its report');
}

try {
  const project = directory('project');
  writeFileSync(path.join(project, 'package.json'), JSON.stringify({ name: 'user', private: true }));
  install(project, '--omit=dev', pack(process.cwd()));
  const sdk = "console.log(typeof (await import('tepui')).Framework)";
  assert.equal(run(process.execPath, ['--input-type=module', '--eval', sdk], project), 'function\n');
  checkCommit(path.join(project, 'node_modules/.bin/tepui'));
  tryDriver(path.join(project, 'node_modules/tepui'));
  await tryCluster('from npm pack, as a dependency', path.join(project, 'node_modules/.bin/tepui'), project);
  checkBundle(path.join(project, 'node_modules/tepui'));
  tryChaos(path.join(project, 'node_modules/.bin/tepui'), project);

  // `npm install -g GIT_URL` cannot build a package: npm passes -g on to the install of its build tools.
  const prefix = directory('global');
  install(root, '--global', '--prefix', prefix, pack(`git+${pathToFileURL(process.cwd()).href}`));
  checkCommit(path.join(prefix, 'bin/tepui'));
  await tryCluster('from a git URL, globally', path.join(prefix, 'bin/tepui'), directory('elsewhere'));
} finally {
  rmSync(root, { recursive: true, force: true });
}
