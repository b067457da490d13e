import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { Groups } from '../../../../../lib/agent/tasks/supervisor/groups.js';
import { thisPlatform } from '../../../../../lib/agent/common/platform/index.js';
import { SYSTEM } from '../../../../../lib/client/internal/index.js';
import { eventually } from '../../../../support/eventually.js';

const LIMIT_MS = 20_000;

describe('a process group', () => {
  it('has ended with its last process, also where nobody collects the remains, as in containers', async () => {
    if (process.platform !== 'linux') return;
    // The shell becomes a program that knows nothing of its child.
    const script = 'setsid sh -c "echo \\$\\$; read line" <&3 & exec sleep 1000';
    const parent = spawn('sh', ['-c', script], { stdio: ['ignore', 'pipe', 'ignore', 'pipe'] });
    try {
      const [text] = (await once(parent.stdout!, 'data')) as [Buffer];
      const group = Number(text.toString());
      const groups = new Groups(thisPlatform(), SYSTEM.clock);
      assert.equal(groups.lives(group, 0), true);
      (parent.stdio[3] as NodeJS.WritableStream).write('end\n');
      await eventually(() => !groups.lives(group, 0), LIMIT_MS);
      assert.equal(process.kill(-group, 0), true, 'nothing remains of it');
    } finally {
      parent.kill('SIGKILL');
    }
  });
});
