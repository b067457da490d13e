// Installs the Pythons and libraries with which clients/python is generated, checked and tested.
import path from 'node:path';
import { cached, condaPackage, python, runTool } from '../../frameworks/install.js';
import type { ProgramCommand } from './rig.js';

export const PYTHON_CLIENT: string = path.resolve('clients/python');

const RECENT_LIBRARIES = ['h2==4.4.1', 'protobuf==7.37.1', 'cloudpickle==3.1.2'];

/** Returns the Python of a virtual environment that has these packages. */
function environment(name: string, base: string, packages: readonly string[]): string {
  const directory = cached(`${name}-${packages.join('-')}`, (target) => {
    runTool(base, ['-m', 'venv', target]);
    runTool(path.join(target, 'bin/pip'), ['install', '--quiet', '--disable-pip-version-check', ...packages]);
  });
  return path.join(directory, 'bin/python');
}

/** A Python with the generator of the stubs, mypy, grpcio, and recent releases of the libraries of this client. */
export function toolsPython(): string {
  return environment('python-tools', python(), [
    'grpcio-tools==1.86.1',
    'grpcio==1.86.1',
    ...RECENT_LIBRARIES,
    'pytest==9.2.0',
    'mypy==2.5.0',
    'types-protobuf==7.37.0.20261227',
  ]);
}

/** The libraries whose classes and stores the client's tests send through an Executor. */
const USER_LIBRARIES = ['pydantic==2.14.4', 'attrs==26.2.0', 'partd==1.4.2'];

/** The oldest Python and libraries that pyproject.toml allows. */
export function oldestPython(): string {
  const base = path.join(condaPackage('python=3.10'), 'python3');
  const libraries = ['h2==4.2.0', 'protobuf==5.29.4', 'cloudpickle==3.0.0'];
  return environment('python-3.10', base, [...libraries, ...USER_LIBRARIES]);
}

/** The newest Python that the client supports, with recent libraries and with `packages`. */
export function newestPython(...packages: string[]): string {
  const base = path.join(condaPackage('python=3.14'), 'python3');
  return environment('python-3.14', base, [...RECENT_LIBRARIES, ...USER_LIBRARIES, ...packages]);
}

export function pythonProgram(interpreter: string): ProgramCommand {
  return [interpreter, '-B', path.join(PYTHON_CLIENT, 'conformance.py')];
}
