// Tags: slow, ci, serial
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { Tree } from '../../../lib/client/index.js';
import { authService } from '../../../lib/protocol/wire/index.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { isAlive, processesMentioning } from '../../support/processes.js';
import { Program } from '../../support/program.js';
import { TcpPath } from '../../support/tcp-path.js';
import { TEPUI } from '../../support/tepui-process.js';

/** Prints the pids of itself, a child and an orphan. Only itself reports SIGTERM, and none exits for it. */
const STUBBORN = `
trap '' TERM HUP
sleep 600 & child=$!
orphan=$(sleep 600 >/dev/null 2>&1 & echo $!)
trap 'echo got TERM' TERM
echo "pids $$ $child $orphan"
while :; do wait; done`;

describe('tepui lock on a secure cluster', () => {
  let cluster: DevCluster;
  let tree: Tree;
  let lockPath: string;
  let locks = 0;
  const programs: Program[] = [];

  before(async () => {
    cluster = await DevCluster.start({ masters: 1, secure: true });
    tree = new Tree(cluster.connection);
    writeFileSync(path.join(cluster.dir, 'stubborn'), STUBBORN);
  });

  beforeEach(() => (lockPath = `/locks/${++locks}`));

  afterEach(() => Promise.all(programs.splice(0).map((program) => program.kill())));

  after(async () => {
    await tree.close();
    await cluster.stop();
  });

  function start(command: string, args: readonly string[]): Program {
    const env = { ...cluster.env, SHELL: '/bin/sh', XDG_CONFIG_HOME: cluster.dir };
    programs.push(new Program(command, args, { cwd: cluster.dir, env }));
    return programs.at(-1)!;
  }

  function lock(script: string, ...flags: string[]): Program {
    return start(TEPUI, ['lock', lockPath, ...flags, '--', 'sh', '-c', script]);
  }

  /** Runs `tepui lock` in a terminal, whose input and output are those of the result. `after` runs next in the shell. */
  function lockInTerminal(command: string, after: string = 'exit $?'): Program {
    return start('script', [
      '-qec',
      `trap : INT; ${TEPUI} lock ${lockPath} -- ${command}; ${after}`,
      '/dev/null',
    ]);
  }

  async function contenders(): Promise<string[]> {
    return (await tree.children(lockPath)).children.map((name) => `${lockPath}/${name}`);
  }

  async function pidsOf(program: Program): Promise<number[]> {
    const pids = (await program.next('pids')).split(' ').map(Number);
    assert.deepEqual(pids.map(isAlive), [true, true, true]);
    return pids;
  }

  /** Takes the lock next, and returns the processes that are alive at that moment. */
  async function aliveAtHandOver(pids: readonly number[], cause: () => unknown): Promise<number[]> {
    const next = tree.lock(lockPath).then(() => pids.filter(isAlive));
    await cause();
    return next;
  }

  it('gives the command its token, contender and input, passes its exit code on, and releases the lock', async () => {
    const program = lock(
      'echo "has $TEPUI_LOCK_TOKEN $TEPUI_LOCK_CONTENDER"; read line; echo "$line"; exit 7',
    );
    const given = await program.next('has');
    const leader = (await tree.leader(lockPath))!;
    assert.equal(given, `${leader.token} ${leader.path}`);
    assert.match(leader.text(), new RegExp(`, pid ${program.pid}$`));
    program.write('typed');
    const { code, stdout, stderr } = await program.whenEnded;
    assert.deepEqual([code, stdout.split('\n')[1], stderr], [7, 'typed', '']);
    assert.equal(await tree.leader(lockPath), null);
  });

  it('says once whom it waits for, and runs the commands in the order of arrival', async () => {
    const grant = await tree.lock(lockPath, { value: 'backup\u001b[2J\non host-1' });
    const waiters: Program[] = [];
    for (const name of ['a', 'b', 'c']) {
      const waiter = lock(`echo ${name} >> order; cat order`);
      await waiter.until(() => waiter.stderr !== '', 'a note');
      waiters.push(waiter);
    }
    await grant.release();
    const endings = await Promise.all(waiters.map(({ whenEnded }) => whenEnded));
    assert.equal(endings[2]!.stdout, 'a\nb\nc\n');
    for (const { code, stderr } of endings) {
      assert.equal(code, 0);
      assert.match(
        stderr,
        /^tepui: waiting for the lock \S+, which is held by "backup�on host-1" \(token \d+\)\n$/,
      );
    }
  });

  it('exits with 124 if waiting is turned off or takes too long, and runs a command at once if the lock is free', async () => {
    const grant = await tree.lock(lockPath, { value: 'first' });
    for (const flags of [['--no-wait'], ['--wait', '0'], ['--wait', '0.5']]) {
      const { code, stdout, stderr } = await lock('echo ran', ...flags).whenEnded;
      assert.deepEqual([code, stdout, await contenders()], [124, '', [grant.path]]);
      assert.match(stderr, /is held by "first".* \[LOCK_TIMEOUT\]/);
    }
    await grant.release();
    assert.equal((await lock('echo ran', '--no-wait').whenEnded).stdout, 'ran\n');
  });

  it('leaves no contender after a signal while it waits', async () => {
    const grant = await tree.lock(lockPath);
    for (const [signal, code] of Object.entries({ SIGINT: 130, SIGTERM: 143, SIGHUP: 129 })) {
      const waiter = lock('echo ran');
      await waiter.until(() => waiter.stderr !== '', 'a note');
      const ending = await waiter.end(signal as NodeJS.Signals);
      assert.deepEqual([ending.code, ending.stdout, await contenders()], [code, '', [grant.path]]);
    }
  });

  it('passes signals on, and keeps the lock until the command exits', async () => {
    const signals = ['INT', 'TERM', 'HUP', 'QUIT', 'USR1', 'USR2'];
    const traps = signals.map((name) => `trap 'echo got ${name}' ${name}`).join(';');
    const program = lock(`${traps}; echo ready; until read line; do :; done`);
    await program.next('ready');
    for (const name of signals) {
      program.child.kill(`SIG${name}` as NodeJS.Signals);
      assert.equal(await program.next('got'), name);
    }
    assert.equal((await contenders()).length, 1);
    program.write('');
    assert.equal(await program.exited, 0);
  });

  it('stops the children of a command that a signal ends, before it releases the lock', async () => {
    const program = lock('sh stubborn; :', '--session-timeout', '4');
    assert.deepEqual(await aliveAtHandOver(await pidsOf(program), () => program.child.kill('SIGTERM')), []);
    assert.equal(await program.exited, 143);
  });

  it('outlasts a logout under nohup, while it waits and while the command runs', async () => {
    const grant = await tree.lock(lockPath);
    const job = ['sh', '-c', 'echo "pid $$"; read line; echo "got $line"'];
    const program = start('nohup', [TEPUI, 'lock', lockPath, '--', ...job]);
    await program.until(() => program.stderr !== '', 'a note');
    process.kill(-program.pid, 'SIGHUP');
    await grant.release();
    for (const pid of [Number(await program.next('pid')), -program.pid]) process.kill(pid, 'SIGHUP');
    program.write('done');
    assert.equal(await program.next('got'), 'done');
    assert.equal(await program.exited, 0);
  });

  it('outlasts any other signal that it was told to ignore, and does not pass it on', async () => {
    const job = `process.on('SIGUSR2', () => console.log('got USR2')).on('SIGINT', () => console.log('got INT'));
      console.log('ready'); process.stdin.once('data', () => process.exit(0));`;
    const command = [TEPUI, 'lock', lockPath, '--', process.execPath, '-e', job];
    const program = start('sh', ['-c', 'trap "" INT ALRM; exec "$@"', 'sh', ...command]);
    await program.next('ready');
    for (const name of ['SIGALRM', 'SIGINT', 'SIGUSR2'] as const) program.child.kill(name);
    assert.equal(await program.next('got'), 'USR2');
    program.write('');
    assert.equal(await program.exited, 0);
  });

  describe('gives the command what flock would', () => {
    before(function () {
      if (process.platform !== 'linux') this.skip();
    });

    /** `setup` is a line of bash that ends with a program, such as `env`, which runs its arguments. */
    async function compare(setup: string, ...command: string[]): Promise<void> {
      const [ours, theirs] = await Promise.all(
        [`${TEPUI} lock ${lockPath} --`, `flock -o ${cluster.dir}/flock`].map(
          (locker) => start('bash', ['-c', `${setup} ${locker} ${command.join(' ')}`]).whenEnded,
        ),
      );
      assert.deepEqual([theirs!.code, theirs!.stderr], [0, '']);
      assert.deepEqual(ours, theirs);
    }

    it('ignored and blocked signals, and limits', async () => {
      const show = `grep -hE '^Sig(Ign|Blk)|^Max' /proc/self/status /proc/self/limits`;
      await compare('env', show);
      await compare(`trap '' HUP QUIT PIPE USR1 RTMIN+3; ulimit -Sn 300; env --block-signal=USR2`, show);
    });

    it('descriptors', async () => {
      const opened = [3, 4, 5, 6, 7, 8, 9, 10, 200].map((fd) => `${fd}<<<${fd}`).join(' ');
      await compare(`exec ${opened}; env`, `bash -c 'ls /proc/self/fd; cat <&3; cat <&10; cat <&200'`);
      await compare('exec 7</dev/null; env', 'ls /proc/self/fd');
    });

    it('the variables and arguments, byte for byte, and only the two variables of the lock besides', async () => {
      const odd = `a.b=1 'BASH_FUNC_f%%=() { :; }' IFS=x tepui_environ=y tepui=z $'LATIN=caf\\xe9\\n'`;
      const own = `grep -avE '^TEPUI_LOCK_(TOKEN|CONTENDER)='`;
      await compare(
        `set -o pipefail; env -i PATH="$PATH" $(env | grep ^TEPUI_) ${odd}`,
        `env | ${own} | cat -v`,
      );
      await compare('env', `printf '%s|' $'caf\\xe9' '' é | cat -v`);
    });
  });

  it('leaves a daemon alone that a command has started before it exited by itself', async () => {
    const program = lock('sleep 600 >/dev/null 2>&1 & echo $!');
    const pid = Number((await program.whenEnded).stdout);
    assert.ok(isAlive(pid));
    process.kill(pid);
  });

  it('stops the command and its children, and exits with 125, if the contender is deleted', async () => {
    const program = lock('exec sh stubborn', '--session-timeout', '4');
    const pids = await pidsOf(program);
    await tree.delete((await contenders())[0]!);
    const { code, stdout, stderr } = await program.whenEnded;
    assert.deepEqual([code, pids.filter(isAlive)], [125, []]);
    assert.match(stdout, /got TERM/);
    assert.match(stderr, /the lock \S+ was lost, so the command was stopped: the contender \S+ was deleted/);
  });

  it('stops them itself if its watchdog was killed', async () => {
    const program = lock('exec sh stubborn', '--session-timeout', '4');
    const pids = await pidsOf(program);
    const contender = (await contenders())[0]!;
    process.kill(processesMentioning(contender)[0]!.pid, 'SIGKILL');
    await tree.delete(contender);
    assert.deepEqual([await program.exited, pids.filter(isAlive)], [125, []]);
  });

  it('stops them before the lock passes on, if it cannot reach the masters', async () => {
    const route = new TcpPath('127.0.0.1', Number(cluster.grpcAddresses[0]!.split(':')[1]));
    try {
      const program = lock('exec sh stubborn', '--session-timeout', '8', '--masters', await route.open());
      assert.deepEqual(await aliveAtHandOver(await pidsOf(program), () => route.sever()), []);
      assert.equal(await program.exited, 125);
    } finally {
      route.close();
    }
  });

  it('stops them before the lock passes on, if its own process group is killed', async () => {
    const program = lock('exec sh stubborn', '--session-timeout', '6');
    assert.deepEqual(await aliveAtHandOver(await pidsOf(program), () => program.kill()), []);
    assert.match(program.stderr, /`tepui lock` has died, so its command is stopped/);
  });

  it('stops them before the lock passes on, if it is frozen', async () => {
    const program = lock('exec sh stubborn', '--session-timeout', '8');
    assert.deepEqual(await aliveAtHandOver(await pidsOf(program), () => program.child.kill('SIGSTOP')), []);
    program.child.kill('SIGCONT');
    assert.equal(await program.exited, 125);
  });

  describe('in a terminal', () => {
    before(function () {
      if (process.platform !== 'linux' || spawnSync('script', ['--version']).status !== 0) this.skip();
    });

    it('lets the command read from the terminal, and get each Ctrl-C once', async () => {
      const script = `
      let count = 0;
      process.on('SIGINT', () => count++ === 0 && console.log('\\ninterrupted'));
      process.on('SIGUSR2', () => { console.log('\\ncount ' + count); process.exit(9); });
      const terminal = require('node:fs').openSync('/dev/tty', 'r');
      require('node:readline').createInterface(new (require('node:tty').ReadStream)(terminal))
        .on('line', (line) => (line === 'end' ? process.kill(process.ppid, 'SIGUSR2') : console.log('read', line)));`;
      writeFileSync(path.join(cluster.dir, 'ask.cjs'), script);
      const terminal = lockInTerminal(`${process.execPath} ask.cjs`);
      terminal.write('secret');
      assert.equal(await terminal.next('read'), 'secret');
      terminal.child.stdin!.write('\u0003');
      await terminal.next('interrupted');
      terminal.write('end');
      assert.equal(await terminal.next('count'), '1');
      assert.equal(await terminal.exited, 9);
    });

    it("stops the command's processes, and no other process of the script", async () => {
      const terminal = lockInTerminal('sh stubborn', 'echo "status $?"; read line');
      const pids = await pidsOf(terminal);
      await tree.delete((await contenders())[0]!);
      assert.equal(await terminal.next('status'), '125');
      assert.deepEqual(pids.filter(isAlive), []);
      terminal.write('');
      assert.equal(await terminal.exited, 0);
    });
  });

  it('runs nothing without the right to the lock, and reports a missing program as a shell does', async () => {
    const { token } = await cluster.operator.invoke(authService.methods.createToken, {
      principal: 'viewer',
      policies: ['read-only'],
    });
    const refused = await lock('touch ran', '--token', token).whenEnded;
    assert.deepEqual([refused.code, existsSync(path.join(cluster.dir, 'ran'))], [3, false]);
    assert.match(refused.stderr, /PERMISSION_DENIED/);
    const missing = await start(TEPUI, ['lock', lockPath, '--', 'no-such-program']).whenEnded;
    assert.equal(missing.code, 127);
    assert.match(missing.stderr, /no-such-program: not found/);
    assert.equal(await tree.leader(lockPath), null);
  });

  it('refuses a bad path or duration', async () => {
    for (const args of [
      ['locks/a'],
      ['/a', '--wait', 'soon'],
      ['/a', '--session-timeout', '0.5'],
      ['/a', '--json'],
    ]) {
      const { code, stdout } = await start(TEPUI, ['lock', ...args, '--', 'echo', 'ran']).whenEnded;
      assert.deepEqual([code, stdout], [2, ''], args.join(' '));
    }
  });
});
