import fs from 'node:fs';
import path from 'node:path';

/** The regular files below `directory` that contain the text, plainly or as hexadecimal or base64 at any alignment. */
export function filesContaining(directory: string, text: string): string[] {
  const shifted = [0, 1, 2].map((from) => Buffer.from(text.slice(from)).toString('base64').slice(0, -4));
  const forms = [text, Buffer.from(text).toString('hex'), ...shifted];
  return fs.readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    const file = path.join(directory, entry.name);
    try {
      if (entry.isDirectory()) return filesContaining(file, text);
      const content = entry.isFile() ? fs.readFileSync(file) : Buffer.alloc(0);
      return forms.some((form) => content.includes(form)) ? [file] : [];
    } catch (error) {
      // Its process runs on, and has deleted it.
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
      throw error;
    }
  });
}
