// The gRPC service Catalog, which lists the built-in packages and plans their installation.
import { shareNameOf } from '../../../protocol/auth/index.js';
import type { Handlers } from '../../../protocol/net/index.js';
import { parserThread } from '../../../base/offload/index.js';
import { selfSignedPeer } from '../../../cluster/pki/index.js';
import type { CatalogMethods, OrchestratorMethods, api } from '../../../protocol/wire/index.js';

interface CatalogSource extends Pick<Handlers<OrchestratorMethods>, 'listServices'> {
  readonly clusterId: () => string;
  readonly storedSoftware: () => string[];
}

const tasks = () => import('./tasks/index.js');

export function catalogHandlers({
  listServices,
  clusterId,
  storedSoftware,
}: CatalogSource): Handlers<CatalogMethods> {
  return {
    async listPackages(_, { access, isGone }) {
      const client = { principal: shareNameOf(access), sizeBytes: 0, isGone };
      const [packages] = await parserThread.map(client, (await tasks()).LIST_PACKAGES, [null]);
      return { packages: packages! };
    },
    async planInstall(request, caller) {
      const { settings, archives, name, package_name: given } = request;
      const all = await listServices(
        { prefix: '', names: [], details: true, after_index: 0, wait_ms: 0 },
        caller,
      );
      const { services } = all as api.ListServicesReply;
      const sizeBytes = [name, given, ...settings, ...archives].reduce((sum, text) => sum + text.length, 0);
      const client = { principal: shareNameOf(caller.access), sizeBytes, isGone: caller.isGone };
      const input = {
        request,
        clusterId: clusterId(),
        principal: client.principal,
        stored: storedSoftware(),
        services,
      };
      const [plan] = await parserThread.map(client, (await tasks()).PLAN_INSTALL, [input]);
      const certificates: Record<string, string> = {};
      for (const secret of Object.keys(plan!.certificates)) {
        const { cert, key } = await selfSignedPeer(Date.now());
        certificates[secret] = cert + key;
      }
      return { ...plan!, certificates };
    },
  };
}
