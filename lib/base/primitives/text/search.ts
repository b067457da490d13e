/** Returns a test of whether some texts together contain every word of the search, in upper or lower case. */
export function wordMatcher(search: string): (...texts: string[]) => boolean {
  const words = search.toLowerCase().match(/\S+/g) ?? [];
  return (...texts) => {
    if (words.length === 0) return true;
    const text = texts.join(' ').toLowerCase();
    return words.every((word) => text.includes(word));
  };
}
