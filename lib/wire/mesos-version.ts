/**
 * The Mesos release whose API Tepui implements. Clients compare the `version` of `/version` and of MasterInfo with the
 * oldest Mesos that they support, so those fields carry this number and not Tepui's own.
 */
export const MESOS_VERSION = '1.11.0';
