import fs from 'node:fs';
import path from 'node:path';

/**
 * Returns the regular files below `directory` that contain the text, plainly, in hexadecimal, or in base64 at any
 * alignment.
 */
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
      // A running process has deleted the file meanwhile.
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
      throw error;
    }
  });
}
