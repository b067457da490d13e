/** Returns the local directory that `upload` names, or undefined if the key is absent or holds an upload's id. */
export function localUpload({ upload }: { readonly upload?: string | undefined }): string | undefined {
  return typeof upload !== 'string' || /^[\da-f]{32}$/.test(upload) ? undefined : upload;
}
