export { applyWithUploads, packUploads } from './apply.js';
export { formatSize, packDirectory, shrinkingAdvice, tryPackDirectory, type PackedUpload } from './pack.js';
