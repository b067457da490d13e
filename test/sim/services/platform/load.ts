import { register } from 'node:module';
import type * as exported from './product.js';

export type Product = typeof exported;

let product: Product | undefined;

export async function loadProduct(): Promise<Product> {
  if (product !== undefined) return product;
  register('./hooks.js', import.meta.url);
  product = (await import(new URL('product.js?simulated', import.meta.url).href)) as Product;
  // It opens no port: `network.ts` hands it the requests.
  product.CopyListener.prototype.start = async () => {};
  return product;
}
