export { UploadStore } from './store.js';
