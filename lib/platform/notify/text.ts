/**
 * Shortens text to one safe line. Names and status messages come from users, and must not begin a line or a header, nor
 * reorder the text around them.
 */
export function plainLine(text: string, longest: number): string {
  const clipped = text.length > longest ? `${text.slice(0, longest - 1)}…` : text;
  return clipped.replaceAll(/[\p{Cc}\p{Cs}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu, ' ');
}

/**
 * Escapes text for Slack. It goes in a code block, since Mattermost and Discord accept Slack's format but ignore
 * `mrkdwn: false`.
 */
export function slackText(text: string): string {
  const escaped = text
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replaceAll('`', "'")
    .replaceAll(/@(?=all|channel|everyone|here)/gi, '@\u200b');
  return `\`\`\`\n${escaped}\n\`\`\``;
}
