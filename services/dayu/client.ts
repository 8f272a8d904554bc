/** Functions for other services and the command line: packages, volume records, and routing settings. */
export { ServiceEntry } from './agent/service-entry.ts';
export { childrenOf, parseVolumeSet } from './agent/volume-sets.ts';
export { claimApplications } from './claim.ts';
export { Routes } from './master/routes.ts';
export { makeArchive } from './package/make-archive.ts';
export { packDescriptor, packDirectory } from './package/pack.ts';
export { uploadPackage } from './package/upload.ts';
export { isPreparingUpgrade, isUpgrading, markUpgradePreparation, whileUpgrading } from './upgrade-mark.ts';
