// Builds the programs of the package `history` from their Go modules, at the versions of its images.
import path from 'node:path';
import { cached, runTool } from '../../frameworks/install.js';

export const PROGRAMS = {
  'victoria-logs': { project: 'VictoriaLogs', version: 'v1.52.2' },
  'victoria-metrics': { project: 'VictoriaMetrics', version: 'v1.151.0' },
  vmauth: { project: 'VictoriaMetrics', version: 'v1.151.0' },
} as const;

/** Returns the program's path. The first call takes minutes. */
export function storeProgram(name: keyof typeof PROGRAMS): string {
  const { project, version } = PROGRAMS[name];
  const source = `github.com/VictoriaMetrics/${project}/app/${name}@${version}`;
  const directory = cached(`go-${name}-${version}`, (GOBIN) =>
    runTool('go', ['install', '-ldflags=-s -w', source], { ...process.env, CGO_ENABLED: '0', GOBIN }),
  );
  return path.join(directory, name);
}
