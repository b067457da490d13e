export { admit, admitOnly, admitOnlyInThread, closeToOthers, dismiss, mayEnter } from './acl.js';
export {
  addEntry,
  continueFile,
  createFile,
  makeDirectories,
  removeFile,
  removeLink,
  renameEntry,
  rewriteFile,
  statEntry,
  type ConfinedEntry,
} from './entries.js';
export { encloseFiles, type Enclosure } from './enclosure.js';
export { giveFiles } from './give.js';
export { measureChanges, measureTrees } from './measure.js';
export { enterOwnMountNamespace, mountFrom, mountInto, mountOverName, mountWithoutLinks } from './mount.js';
export { mayRead, openOwnEntry, type OwnEntry } from './own-entry.js';
export { entriesOf, openConfined, readAt, type OpenFile, type Sandbox } from './read.js';
export { removeEntries, removeTree } from './remove.js';
export {
  claimDirectory,
  giveRoot,
  makeRoot,
  makeRootInThread,
  moveEntries,
  moveRoot,
  openToAll,
  openToAllInThread,
} from './roots.js';
export type { Extent, TreeEntry, Xattrs } from './tree.js';
export { TreeMirror } from './tree-mirror.js';
export { TreeReader } from './tree-reader.js';
export { TreeWriter } from './tree-writer.js';
