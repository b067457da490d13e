/**
 * The label with which a client library says that it has filled in `FrameworkInfo.user` with the user of its own
 * process. If the caller may not run tasks as that user, the framework counts as naming no user.
 */
export const DEFAULT_USER_LABEL = 'tepui.default_user';
