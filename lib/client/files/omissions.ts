import { OWN_IGNORE_FILE, type DirectoryListing } from '../../protocol/files/index.js';

/** The user has asked for these omissions, or no task needs the files. */
const EXPECTED = new Set([`by ${OWN_IGNORE_FILE}`, 'by default']);

/** Returns one line for each reason for which the upload of `path` lacks files that its tasks may need. */
export function describeOmissions(path: string, { skipped }: DirectoryListing): string[] {
  return [...skipped]
    .filter(([reason]) => !EXPECTED.has(reason))
    .map(([reason, names]) => {
      const more = names.length > 1 ? ` and ${names.length - 1} more` : '';
      const remedy = reason.startsWith('by ')
        ? `; to send an ignored file, write !NAME in ${OWN_IGNORE_FILE}`
        : '';
      return `the upload of ${JSON.stringify(path)} leaves out ${JSON.stringify(names[0])}${more} ${reason}${remedy}`;
    });
}
