import path from 'node:path';
import { runTool } from '../../base/tools/index.js';
import type { BindMount } from '../tasks/supervisor/port.js';

const LOADER = /^ld(?:64)?[-.]/;

let libraries: readonly string[] | undefined;

/**
 * Returns the mounts and the command that run the agent's Node in an image, which may lack Node or have another C
 * library. Node, its loader and its libraries are mounted below `directory`.
 */
export async function portableNode(directory: string): Promise<{ mounts: BindMount[]; argv: string[] }> {
  libraries ??= await findLibraries();
  const mount = (source: string, name = path.basename(source)): BindMount => ({
    source,
    target: path.join(directory, name),
    readOnly: true,
  });
  const node = mount(process.execPath, 'node');
  const mounts = libraries.map((file) => mount(file));
  const loader = mounts.find(({ target }) => LOADER.test(path.basename(target)));
  return {
    mounts: [node, ...mounts],
    argv: [...(loader ? [loader.target, '--library-path', directory] : []), node.target],
  };
}

/** Lists the shared libraries that Node needs. It asks a new process, since this one has also loaded add-ons. */
async function findLibraries(): Promise<string[]> {
  const script = 'JSON.stringify(process.report.getReport().sharedObjects)';
  const stdout = String(await runTool(process.execPath, ['-p', script], { cleanEnv: true }));
  return (JSON.parse(stdout) as string[]).filter(
    (file) => path.isAbsolute(file) && file !== process.execPath,
  );
}
