import assert from 'node:assert/strict';
import { filesBelow, read } from './pages.js';

describe('automatic failover, which loses writes,', () => {
  it('is in no spec that a reader would copy', () => {
    const pages = ['README.md', ...['docs', 'catalog', 'examples'].flatMap((one) => filesBelow(one, '.md'))];
    const texts = [
      ...pages.map(
        (page) =>
          [
            page,
            read(page)
              .match(/^ *```.*?^ *```$/gms)
              ?.join() ?? '',
          ] as const,
      ),
      ...filesBelow('examples', '.yaml').map((file) => [file, read(file)] as const),
    ];
    assert.deepEqual(
      texts.flatMap(([file, text]) => (/failover\W+automatic/.test(text) ? file : [])),
      [],
    );
  });
});
