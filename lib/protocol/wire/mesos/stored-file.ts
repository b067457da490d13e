/** A file that the masters store. The id of a package's archive is its checksum. */
export interface StoredFile {
  readonly kind: 'software' | 'upload';
  readonly id: string;
}

/** Returns the stored file that a URI names, in any spelling that an agent's fetcher accepts. */
export function storedFileOf(uri: string): StoredFile | undefined {
  const value = uri.trimStart();
  const upload = /^upload:\/\/([\da-f]{32})/.exec(value)?.[1];
  if (upload !== undefined) return { kind: 'upload', id: upload };
  const sha256 = value.startsWith('software://') ? /#sha256=([\da-f]{64})$/i.exec(value)?.[1] : undefined;
  return sha256 === undefined ? undefined : { kind: 'software', id: sha256.toLowerCase() };
}
