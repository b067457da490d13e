// Runs the tests in clients/python/tests.
import assert from 'node:assert/strict';
import { readFileSync, readdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { tlsFiles } from '../../../../lib/programs/dev/plan.js';
import { authority, certificate } from '../../../support/certificates.js';
import type { DevCluster } from '../../../support/dev-cluster.js';
import { Program } from '../../../support/program.js';
import { PYTHON_CLIENT } from './python-tools.js';

const TESTS = path.join(PYTHON_CLIENT, 'tests');

/** Returns the test files whose first line says that they need no cluster. */
export function testsWithoutCluster(): string[] {
  return readdirSync(TESTS).filter(
    (name) =>
      name.startsWith('test_') && /^.*needs no cluster/.test(readFileSync(path.join(TESTS, name), 'utf8')),
  );
}

/** Runs Python in the tests' directory, and returns its standard output. */
export async function runPython(
  python: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv = {},
): Promise<string> {
  const options = { cwd: TESTS, env: { PYTHONDONTWRITEBYTECODE: '1', PYTHONPATH: PYTHON_CLIENT, ...env } };
  const { code, stdout, stderr } = await new Program(python, args, options).whenEnded;
  assert.equal(code, 0, stdout + stderr);
  return stdout;
}

/** `selection` has the arguments of `unittest`: files, or `discover` for all in the top directory. */
export async function runPythonTests(
  python: string,
  selection: readonly string[],
  env: NodeJS.ProcessEnv = {},
): Promise<void> {
  await runPython(python, ['-m', 'unittest', ...selection, '-v'], env);
}

/** Returns the variables with which the tests reach a secure cluster. It writes certificates into `directory`. */
export async function clusterVariables(cluster: DevCluster, directory: string): Promise<NodeJS.ProcessEnv> {
  const at = (name: string): string => path.join(directory, name);
  const issued = await cluster.runCli(['certificates', 'issue', 'alice', '--out', at('alice'), '--json']);
  const { cert, key } = JSON.parse(issued.stdout) as { cert: string; key: string };
  const { items: agents } = await cluster.operator.agents();
  const agent = tlsFiles(cluster.dataDir(agents[0]!.name));
  const ca = authority('An operator');
  const server = certificate('m1', ['127.0.0.1', 'tepui://master/m1'], ca, 'An operator');
  const file = (name: string, pem: Buffer): string => (writeFileSync(at(name), pem), at(name));
  return {
    ...cluster.env,
    CERT: cert,
    KEY: key,
    AGENT_CERT: agent.cert,
    AGENT_KEY: agent.key,
    OPERATOR_CA: file('operator-ca.pem', ca.cert),
    OPERATOR_CERT: file('operator-cert.pem', server.cert),
    OPERATOR_KEY: file('operator-key.pem', server.key),
    AGENT_PIDS: JSON.stringify(Object.fromEntries(agents.map(({ id, name }) => [id, cluster.pid(name)]))),
  };
}
