export { applyWithUploads, packUploads } from './apply.js';
export { formatSize, packDirectory, type PackedUpload } from './pack.js';
