// Run by main.ts in namespaces of its own: `nomad-main.js NOMAD ROUNDS`. Prints the rounds as JSON.
import { execFile } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { tempDirectory } from '../../test/support/temp-directory.js';
import { NOMAD_ADDRESS, call, withNomad } from '../support/nomad.js';
import { CHECK_SECONDS, measure, type Subject } from './rounds.js';

const [nomad = '', rounds] = process.argv.slice(2);
const directory = tempDirectory();

/** Nomad's default would wait 15 s before a restart, and start a process that collects the output. */
function jobOf(name: string, [command, ...args]: readonly string[]): string {
  return `
    job "${name}" {
      group "web" {
        network {
          port "http" {}
        }
        restart { delay = "0s" }
        ephemeral_disk { size = 10 }
        service {
          name = "${name}"
          provider = "nomad"
          port = "http"
          check {
            type = "http"
            path = "/"
            interval = "${CHECK_SECONDS}s"
            timeout = "1s"
          }
        }
        task "web" {
          driver = "raw_exec"
          config {
            command = ${JSON.stringify(command)}
            args = ${JSON.stringify(args)}
          }
          env { PORT = "\${NOMAD_PORT_http}" }
          logs {
            disabled = true
            max_files = 1
            max_file_size = 1
          }
        }
      }
    }`;
}

function cli(...args: readonly string[]): Promise<unknown> {
  return promisify(execFile)(nomad, args, { env: { NOMAD_ADDR: NOMAD_ADDRESS } });
}

const subject: Subject = {
  async apply(name, command) {
    const file = path.join(directory.path, 'job.hcl');
    fs.writeFileSync(file, jobOf(name, command));
    await cli('job', 'run', '-detach', file);
  },
  async isHealthy(name) {
    const [allocation] = await call<{ ID: string }[]>(`job/${name}/allocations`);
    const checks = await call<Record<string, { Status: string }>>(
      `client/allocation/${allocation!.ID}/checks`,
    );
    return Object.values(checks).some(({ Status }) => Status === 'success');
  },
  remove: async (name) => void (await cli('job', 'stop', '-detach', name)),
};

try {
  console.log(JSON.stringify(await withNomad(nomad, () => measure(subject, Number(rounds)))));
} finally {
  directory.remove();
}
