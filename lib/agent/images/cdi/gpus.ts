import fs from 'node:fs';
import path from 'node:path';
import type { GivenGpus } from '../../tasks/isolation/devices.js';
import { readSpecs, type CdiDevice, type CdiSpecs, type CdiEdits } from './specs.js';

const GENERATE = 'for NVIDIA, with `nvidia-ctk cdi generate --output=/etc/cdi/nvidia.yaml`';

/** Returns what the host's CDI specs add to a container with these GPUs. Throws if the container could not use a GPU. */
export function gpuEdits({ own, others, hasFiles }: GivenGpus, directories: readonly string[]): CdiEdits {
  const specs = readSpecs(own.length === 0 ? [] : directories);
  const devices = own.flatMap((gpu) => {
    const device = path.isAbsolute(gpu) ? byFile(specs, gpu, others) : byNumber(specs, gpu);
    if (device !== undefined) return checked(device);
    const suspect = specs.invalid.find(({ text }) => text.includes(path.isAbsolute(gpu) ? gpu : '/gpu'));
    if (suspect !== undefined) throw new Error(`${suspect.fault}; correct it on the agent's host`);
    // The container gets the GPU's device files even without a CDI spec. The operator may mount the libraries.
    if (hasFiles) return [];
    throw new Error(
      `an image cannot get GPU ${gpu}, since no CDI spec in containers.cdiSpecDirs describes it; generate one on the agent's host (${GENERATE})`,
    );
  });
  const all = [...new Set(devices.flatMap((device) => [device.shared, device.own]))];
  return {
    env: all.flatMap((one) => one.env),
    deviceNodes: all.flatMap((one) => one.deviceNodes),
    mounts: all.flatMap((one) => one.mounts),
    hooks: all.flatMap((one) => one.hooks),
    additionalGids: all.flatMap((one) => one.additionalGids).filter((gid) => gid !== 0),
  };
}

/** Finds the smallest CDI device that includes this GPU's device file and no file of the `others` GPUs. */
function byFile({ devices }: CdiSpecs, file: string, others: readonly string[]): CdiDevice | undefined {
  return devices
    .filter(({ own }) => deviceFiles(own).includes(file))
    .filter(({ own, shared }) => ![own, shared].flatMap(deviceFiles).some((one) => others.includes(one)))
    .sort((a, b) => a.own.deviceNodes.length - b.own.deviceNodes.length)[0];
}

function byNumber({ devices }: CdiSpecs, number: string): CdiDevice | undefined {
  const found = devices.filter(({ kind, name }) => kind.endsWith('/gpu') && name === number);
  if (found.length > 1)
    throw new Error(
      `the CDI specs of ${found.map(({ kind }) => kind).join(' and ')} each have a GPU ${number}; list the device files in isolation.devices.gpus`,
    );
  return found[0];
}

/**
 * Returns the device, or throws if the host lacks one of its files. A spec names the driver's files with their version,
 * so a driver update outdates it.
 */
function checked(device: CdiDevice): CdiDevice {
  const needed = [device.shared, device.own].flatMap((edits) => [
    ...deviceFiles(edits),
    ...edits.mounts.map(({ hostPath }) => hostPath).filter((source) => path.isAbsolute(source)),
    // The program of a `startContainer` hook is in the container, not on the host.
    ...edits.hooks.flatMap((hook) => (hook.hookName === 'startContainer' ? [] : hook.path)),
  ]);
  const missing = needed.find((file) => !fs.existsSync(file));
  if (missing === undefined) return device;
  throw new Error(
    `the CDI device ${device.kind}=${device.name} needs ${missing}, which the agent's host lacks; load the driver, or generate ${device.file} again`,
  );
}

function deviceFiles({ deviceNodes }: CdiEdits): string[] {
  return deviceNodes.map((node) => node.hostPath ?? node.path);
}
