/** Returns the local directory that the spec names. Undefined if it has no `upload`, or the id of one. */
export function localUpload({ upload }: { readonly upload?: string | undefined }): string | undefined {
  return typeof upload !== 'string' || /^[\da-f]{32}$/.test(upload) ? undefined : upload;
}
