// The pages that HAProxy itself answers with. They name no service, since anybody can see them.

const STYLE = 'font-family:system-ui,sans-serif;max-width:32em;margin:20vh auto;padding:0 1em';

/** Returns HAProxy's arguments for a 503 page. `title` and `text` must have no single quote. */
function reply(title: string, text: string, retrySeconds: number): string {
  const page = [
    '<!doctype html><html lang="en"><meta charset="utf-8">',
    '<meta name="viewport" content="width=device-width"><meta name="color-scheme" content="light dark">',
    `<title>${title}</title><body style="${STYLE}"><h1>${title}</h1><p>${text}</p></body></html>`,
  ].join('');
  return `status 503 content-type text/html string '${page}' hdr Cache-Control no-store hdr Retry-After ${retrySeconds}`;
}

/** The page for routes without a server, set once in the `defaults` section. An instance's own 503 passes unchanged. */
export const UNAVAILABLE_PAGE: string = `http-error ${reply('Temporarily unavailable', 'This site cannot answer right now. Please try again in a moment.', 10)}`;

export const MAINTENANCE_PAGE: string = `http-request return ${reply('Down for maintenance', 'This site is undergoing maintenance, and will be back soon.', 60)}`;
