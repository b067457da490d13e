import { createRequire } from 'node:module';
import { getSystemErrorName, promisify } from 'node:util';
import type * as Koffi from 'koffi';

export const MNT_DETACH = 2;

/** The C prototypes of the functions that Node lacks. Koffi is loaded at the first call, so the CLI never loads it. */
const PROTOTYPES = {
  bind: 'int bind(int fd, const void *address, unsigned int length)',
  execvp: 'int execvp(const char *file, const char **argv)',
  fchdir: 'int fchdir(int fd)',
  fcntl: 'int fcntl(int fd, int command, ...)',
  getpagesize: 'int getpagesize()',
  getrlimit: 'int getrlimit(int resource, void *limits)',
  getxattr: 'long getxattr(const char *path, const char *name, void *value, size_t size)',
  grantpt: 'int grantpt(int fd)',
  ioctl: 'int ioctl(int fd, unsigned long request, ...)',
  lgetxattr: 'long lgetxattr(const char *path, const char *name, void *value, size_t size)',
  listxattr: 'long listxattr(const char *path, void *names, size_t size)',
  llistxattr: 'long llistxattr(const char *path, void *names, size_t size)',
  lseek: 'long lseek(int fd, long offset, int whence)',
  lsetxattr: 'int lsetxattr(const char *path, const char *name, void *value, size_t size, int flags)',
  mkfifo: 'int mkfifo(const char *path, unsigned int mode)',
  mount: 'int mount(const char *from, const char *to, const char *type, unsigned long flags, void *data)',
  pipe: 'int pipe(void *fds)',
  poll: 'int poll(void *fds, unsigned long count, int timeout)',
  posix_spawn:
    'int posix_spawn(void *pid, const char *file, void *actions, void *attributes, const char **argv, const char **env)',
  posix_spawn_file_actions_addchdir_np:
    'int posix_spawn_file_actions_addchdir_np(void *actions, const char *path)',
  posix_spawn_file_actions_addclose: 'int posix_spawn_file_actions_addclose(void *actions, int fd)',
  posix_spawn_file_actions_adddup2: 'int posix_spawn_file_actions_adddup2(void *actions, int from, int to)',
  posix_spawn_file_actions_addopen:
    'int posix_spawn_file_actions_addopen(void *actions, int fd, const char *path, int flags, unsigned int mode)',
  posix_spawn_file_actions_destroy: 'int posix_spawn_file_actions_destroy(void *actions)',
  posix_spawn_file_actions_init: 'int posix_spawn_file_actions_init(void *actions)',
  posix_spawnattr_init: 'int posix_spawnattr_init(void *attributes)',
  posix_spawnattr_setflags: 'int posix_spawnattr_setflags(void *attributes, short flags)',
  posix_spawnattr_setsigdefault: 'int posix_spawnattr_setsigdefault(void *attributes, const void *signals)',
  posix_spawnattr_setsigmask: 'int posix_spawnattr_setsigmask(void *attributes, const void *signals)',
  prctl: 'int prctl(int option, ...)',
  ptsname_r: 'int ptsname_r(int fd, void *name, size_t length)',
  removexattr: 'int removexattr(const char *path, const char *name)',
  sethostname: 'int sethostname(const char *name, size_t length)',
  setns: 'int setns(int fd, int type)',
  setrlimit: 'int setrlimit(int resource, void *limits)',
  setxattr: 'int setxattr(const char *path, const char *name, void *value, size_t size, int flags)',
  signal: 'intptr_t signal(int signal, intptr_t handler)',
  socket: 'int socket(int family, int type, int protocol)',
  sync_file_range: 'int sync_file_range(int fd, int64_t offset, int64_t count, unsigned int flags)',
  syncfs: 'int syncfs(int fd)',
  syscall: 'long syscall(long number, ...)',
  umount2: 'int umount2(const char *target, int flags)',
  unlockpt: 'int unlockpt(int fd)',
  unshare: 'int unshare(int flags)',
  waitpid: 'int waitpid(int pid, void *status, int options)',
} as const;

type Name = keyof typeof PROTOTYPES;
type NativeFunction = ReturnType<ReturnType<typeof Koffi.load>['func']>;

const F_SETFD = 2;
const require = createRequire(import.meta.url);
const functions = new Map<Name, NativeFunction>();
let koffi: typeof Koffi | undefined;

/** Returns the function's result. A result of -1 is thrown as an error with a `code`, as Node's own calls do. */
export function libc(name: Name, ...args: unknown[]): number {
  const result = Number(load(name)(...args));
  if (result !== -1) return result;
  const code = getSystemErrorName(-koffi!.errno());
  throw Object.assign(new Error(`${name} ${code}`), { code });
}

/** Calls the function in Node's thread pool. A failure is not thrown: it only gives the result -1. */
export async function libcInThread(name: Name, ...args: unknown[]): Promise<number> {
  const call = load(name);
  return Number(await promisify((done) => call.async(...args, done))());
}

function load(name: Name): NativeFunction {
  koffi ??= require('koffi') as typeof Koffi;
  if (!functions.has(name)) functions.set(name, koffi.load(null).func(PROTOTYPES[name]));
  return functions.get(name)!;
}

export function closeOnExec(fd: number, closes: boolean): void {
  libc('fcntl', fd, F_SETFD, 'int', closes ? 1 : 0);
}
