import { linksAmong, type Link } from './network.js';

/** The links to partition so that two sides see only the master in the middle of the list. */
export function bridgeLinks(masters: readonly string[]): Link[] {
  const side = (id: string) => Math.sign(masters.indexOf(id) - (masters.length >> 1));
  return linksAmong(masters).filter(({ from, to }) => side(from) * side(to) < 0);
}

/** The links to partition so that each master sees only its two neighbours: of five, each sees another majority. */
export function ringLinks(masters: readonly string[]): Link[] {
  return linksAmong(masters).filter(({ from, to }) => {
    const distance = Math.abs(masters.indexOf(from) - masters.indexOf(to));
    return distance !== 1 && distance !== masters.length - 1;
  });
}
