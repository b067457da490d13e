/** Makes the paths in a Compose file absolute. */
import path from 'node:path';
import { refined, text, type Reader } from './readers.js';
import { textAt } from './tree.js';

const WINDOWS_PATH = /^(?:[a-z]:[\\/]|\\\\)/i;
const REMOTE = /:\/\/|^(?:github\.com\/|git@)/;

/** Resolves a path, which `text` has already read, against its file's directory, or against HOME if it begins with `~`. */
export const absolutePath: Reader = (tree, loading) => {
  const written = textAt(tree) ?? '';
  const { directory, variables } = tree.origin.scope;
  if (written.includes('\0')) return loading.refuse(tree, 'a path cannot contain a zero byte');
  if (written === '' || written.startsWith('/') || WINDOWS_PATH.test(written)) return { ...tree, written };
  if (!written.startsWith('~')) return { ...tree, value: path.resolve(directory, written), written };
  const home = variables('HOME');
  if (home === undefined || home === '')
    return loading.refuse(tree, 'begins with ~, but no home directory is known here. Write the whole path');
  return { ...tree, value: path.resolve(home, `./${written.slice(1)}`), written };
};

export const localPath: Reader = refined(text, absolutePath);

export const buildContext: Reader = refined(text, (tree, loading) => {
  const written = textAt(tree)!;
  return REMOTE.test(written) || written.startsWith('service:') ? tree : absolutePath(tree, loading);
});

/** Reads the path of a Compose file that `include` or `extends` names, and refuses a remote one. */
export const composePath: Reader = refined(text, (tree, loading) =>
  REMOTE.test(textAt(tree)!)
    ? loading.refuse(
        tree,
        'Compose files are not fetched from Git or from a registry. Download it, and name the copy',
      )
    : absolutePath(tree, loading),
);
