/** The names of CIFS mount options. They show whether a comma after a password starts an option or is part of it. */
const words = (text: string): ReadonlySet<string> => new Set(text.split(/\s+/));

/** The options without a value. Each may also be written with `no` before it. */
const FLAGS =
  words(`_netdev ac acl async atime auto autotune bg blocksend brl case cifsacl compress defaults delete dev
  dfs diratime dirsync domainauto dynperm exec fail forcegid forcemand forcemandatorylock forceuid fsc guest handlecache
  hard idsfromsid ignorecase intr lease linux locallease mand mapchars mapposix mfsymlinks modefromsid multichannel
  multiuser perm persistenthandles posix posixpaths rdma relatime resilienthandles ro rw rwpidforward seal serverino
  setuids sfu sharesock sign signloosely sloppy soft sparse strictsync suid sync tcpnodelay unix user user_xattr users`);
const WITH_VALUE =
  words(`acdirmax acregmax actimeo addr backupgid backupuid bsize cache closetimeo context cred credentials
  cruid dir_mode dirmode dom domain echo_interval esize file_mode gid handletimeout iocharset ip max_cached_dirs
  max_channels max_credits netbiosname pass password password2 port prefixpath rasize reparse retrans rsize sec servern snapshot
  srcaddr uid unc user username ver vers workgroup wsize`);

export function isCifsOption(option: string): boolean {
  if (option.startsWith('x-systemd.')) return true;
  return option.includes('=') ? WITH_VALUE.has(option.split('=')[0]!) : FLAGS.has(option.replace(/^no/, ''));
}
