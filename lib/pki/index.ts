export { KeyExchange } from './keys/key-exchange.js';
export { KeyFile } from './keys/key-file.js';
export { KeyRing } from './keys/key-ring.js';
export { sealedKeyId } from './keys/sealing.js';
