import { findTool } from '../../base/tools/index.js';
import type { ContainerSettings } from '../common/container-settings.js';

export function findRuntime({ runtime }: ContainerSettings): string | undefined {
  return runtime === undefined ? (findTool('runc') ?? findTool('crun')) : findTool(runtime);
}

/**
 * Returns why this agent cannot run images, with the remedy. It is not cached, since tools may be installed at any
 * time.
 */
export function imageObstacle(settings: ContainerSettings): string | undefined {
  if (process.platform !== 'linux') return 'images need an agent on Linux';
  const missing = findTool('skopeo') === undefined ? ['skopeo'] : [];
  if (findRuntime(settings) === undefined) missing.unshift(settings.runtime ?? 'runc (or crun)');
  const remedies = [
    ...(missing.length > 0 ? [`install ${missing.join(', ')} on its host`] : []),
    ...(process.getuid?.() === 0 ? [] : ['run it as root']),
  ];
  return remedies.length === 0 ? undefined : `this agent cannot run images: ${remedies.join(', and ')}`;
}
