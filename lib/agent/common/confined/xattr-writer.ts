import { ACCESS_ACL, TAG, decodeAcl, isAcl } from '../platform/posix-acl.js';
import { entriesBeyondAdmission } from './acl.js';
import { shown, type Attributes, type TreeWarnings, type WriteOptions } from './tree.js';
import { NOT_PORTABLE_NOTE, isPortable, removeAcls, setXattr, type Inode } from './xattrs.js';

const NOT_PERMITTED = 'the agent is not root, or may not set it on this file';
const TOO_LARGE = "the agent's file system has no space for it";
const CAUSES: Readonly<Record<string, string>> = {
  ENOTSUP: "the agent's file system does not support it",
  EPERM: NOT_PERMITTED,
  EACCES: NOT_PERMITTED,
  ENOSPC: TOO_LARGE,
  E2BIG: TOO_LARGE,
  ERANGE: TOO_LARGE,
  EINVAL: "it is not valid on the agent's host",
};

/** Gives the entries of a `TreeWriter` their extended attributes, and reports each one that it leaves out. */
export class XattrWriter {
  private readonly options: WriteOptions;
  private readonly notes: TreeWarnings;

  constructor(options: WriteOptions, notes: TreeWarnings) {
    this.options = options;
    this.notes = notes;
  }

  /** Sets all attributes but ACLs. Call it after writing and chown, either of which removes a file's capabilities. */
  writePlain(inode: Inode, { path, xattrs }: Attributes): void {
    for (const [name, value] of xattrs ?? []) {
      if (isAcl(name)) continue;
      if (!isPortable(name)) this.notes.add(NOT_PORTABLE_NOTE, path);
      else if (name.startsWith('user.') || this.options.keepsPrivileges()) this.set(inode, path, name, value);
      else this.notes.add(`left out ${describeXattr(name)}, which only a privileged caller may import`, path);
    }
  }

  /** Replaces the ACLs that the entry has inherited. Returns the mode that it must get afterwards. */
  writeAcls(inode: Inode, { path, mode, xattrs }: Attributes): number {
    if (xattrs === undefined) return mode;
    removeAcls(inode);
    let safeMode = mode;
    for (const [name, value] of xattrs) {
      if (!isAcl(name)) continue;
      const isSet = this.set(inode, path, name, value);
      if (!isSet && name === ACCESS_ACL) safeMode = modeWithoutAcl(mode, value);
    }
    return safeMode;
  }

  private set(inode: Inode, path: string, name: string, value: Buffer): boolean {
    try {
      setXattr(inode, name, value);
      return true;
    } catch (cause) {
      const { code = String(cause) } = cause as NodeJS.ErrnoException;
      const why = CAUSES[code];
      if (why === undefined)
        throw new Error(`cannot set ${shown(name)} on ${shown(path)}: ${code}`, { cause });
      // Losing the top directory's ACL is harmless if the agent made it, since the agent sets it again for the next task.
      const isAgentsOwn = path === '' && name === ACCESS_ACL && entriesBeyondAdmission(value).length === 0;
      if (this.options.exact === true && !isAgentsOwn)
        throw new Error(
          `cannot keep the attribute ${shown(name)} of ${shown(path)}: ${why}; choose another agent, or remove the attribute`,
          { cause },
        );
      this.notes.add(`left out ${describeXattr(name)}, because ${why}`, path);
      return false;
    }
  }
}

/** Returns a safe mode for a file that loses its ACL. The group's bits were the mask, which may exceed the group's rights. */
function modeWithoutAcl(mode: number, acl: Buffer): number {
  const group = decodeAcl(acl).find(({ tag }) => tag === TAG.OWNING_GROUP)?.permissions ?? 0;
  return mode & (~0o070 | (group << 3));
}

/** Describes an attribute by its kind instead of its name, so that an archive cannot cause countless warnings. */
function describeXattr(name: string): string {
  if (isAcl(name)) return 'an ACL';
  return name === 'security.capability' ? 'a file capability' : `a ${name.split('.', 1)[0]}.* attribute`;
}
