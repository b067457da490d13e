import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import { SupervisorClient } from '../../../../../lib/agent/tasks/supervisor/client.js';
import { agentDirectory } from '../../../../../lib/agent/common/names.js';
import { thisPlatform } from '../../../../../lib/agent/common/platform/index.js';
import { eventually } from '../../../../support/eventually.js';
import { quiet } from '../../../../support/quiet.js';
import { tempDirectory } from '../../../../support/temp-directory.js';
import { VirtualTime } from '../../../../support/virtual-time.js';

describe('a task supervisor that is stopped', () => {
  const temporary = tempDirectory();
  after(() => temporary.remove());

  it('is not waited for without end, although the system accepts connections for it', async () => {
    const directory = agentDirectory(temporary.path);
    fs.mkdirSync(directory.meta);
    const server = net.createServer((socket) => socket.resume()).listen(directory.supervisorSocket);
    await once(server, 'listening');
    const time = new VirtualTime();
    const client = new SupervisorClient({
      directory,
      platform: thisPlatform(),
      launch: () => {},
      clock: time,
      timers: time,
      logger: quiet,
    });
    const failures: string[] = [];
    const ignore = (): void => {};
    client.start({
      onTasks: ignore,
      onStarted: ignore,
      onEnded: ignore,
      onDown: ignore,
      onFatal: ({ message }) => failures.push(message),
    });
    try {
      const failed = (): boolean => {
        time.advance(15_000);
        return failures.length > 0;
      };
      await eventually(failed, 10_000);
      assert.match(failures.join(), /has not responded for 15000 ms/);
    } finally {
      client.close();
      server.close();
    }
  });
});
