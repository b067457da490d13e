export { UploadStore } from './store.js';
export {
  checkSoftwareOutlives,
  connectedMasterIds,
  findSoftware,
  listSoftware,
  masterIds,
  softwareWrite,
  type SoftwareRecord,
} from './software-records.js';
