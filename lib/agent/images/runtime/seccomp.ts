import { constants } from 'node:os';
import { SET_ID_RULES } from './set-id-rules.js';

/**
 * The system calls that a container may make. Any other fails with EPERM. Left out are those that change the host
 * (modules, clock, swap), make namespaces or mounts, or open much of the kernel (keyrings, io_uring, userfaultfd, BPF).
 * A runtime skips the names that its architecture lacks.
 */
const ALLOWED = {
  files: `open openat openat2 creat close close_range dup dup2 dup3 fcntl flock ioctl lseek read readv pread64 preadv
    preadv2 write writev pwrite64 pwritev pwritev2 sendfile splice tee vmsplice copy_file_range truncate ftruncate
    fallocate fadvise64 readahead sync syncfs fsync fdatasync sync_file_range cachestat pipe pipe2 memfd_create
    io_setup io_destroy io_submit io_cancel io_getevents io_pgetevents`,
  paths: `access faccessat faccessat2 stat lstat fstat newfstatat statx statfs fstatfs getdents getdents64 getcwd chdir
    fchdir chroot mkdir mkdirat rmdir mknod mknodat link linkat symlink symlinkat readlink readlinkat unlink unlinkat
    rename renameat renameat2 name_to_handle_at umask`,
  attributes: `chmod fchmod fchmodat fchmodat2 chown lchown fchown fchownat utime utimes utimensat futimesat getxattr
    lgetxattr fgetxattr setxattr lsetxattr fsetxattr listxattr llistxattr flistxattr removexattr lremovexattr
    fremovexattr`,
  waiting: `select pselect6 poll ppoll epoll_create epoll_create1 epoll_ctl epoll_wait epoll_pwait epoll_pwait2 eventfd
    eventfd2 inotify_init inotify_init1 inotify_add_watch inotify_rm_watch futex futex_waitv futex_wait futex_wake
    futex_requeue`,
  memory: `brk mmap munmap mremap mprotect madvise mincore msync mlock mlock2 munlock mlockall munlockall membarrier
    remap_file_pages pkey_alloc pkey_free pkey_mprotect map_shadow_stack mseal get_mempolicy set_mempolicy mbind`,
  processes: `fork vfork execve execveat exit exit_group wait4 waitid getpid getppid gettid getpgid getpgrp setpgid getsid
    setsid prctl arch_prctl set_tid_address set_robust_list get_robust_list set_thread_area get_thread_area rseq
    pidfd_open ptrace process_vm_readv process_vm_writev getrlimit setrlimit prlimit64 getrusage times`,
  identity: `getuid geteuid getresuid getgid getegid getresgid getgroups setuid setreuid setresuid setfsuid setgid
    setregid setresgid setfsgid setgroups capget capset seccomp landlock_create_ruleset landlock_add_rule
    landlock_restrict_self`,
  scheduling: `sched_yield sched_getaffinity sched_setaffinity sched_getattr sched_setattr sched_getparam sched_setparam
    sched_getscheduler sched_setscheduler sched_get_priority_max sched_get_priority_min sched_rr_get_interval
    getpriority setpriority ioprio_get ioprio_set getcpu`,
  signals: `kill tkill tgkill pidfd_send_signal pause rt_sigaction rt_sigpending rt_sigprocmask rt_sigqueueinfo
    rt_tgsigqueueinfo rt_sigreturn rt_sigsuspend rt_sigtimedwait sigaltstack signalfd signalfd4 restart_syscall`,
  time: `time gettimeofday clock_gettime clock_getres clock_nanosleep nanosleep adjtimex clock_adjtime alarm getitimer
    setitimer timer_create timer_delete timer_gettime timer_settime timer_getoverrun timerfd_create timerfd_gettime
    timerfd_settime`,
  sockets: `socketpair bind listen accept accept4 connect shutdown getsockname getpeername getsockopt setsockopt sendto
    sendmsg sendmmsg recvfrom recvmsg recvmmsg`,
  ipc: `shmget shmat shmdt shmctl semget semop semtimedop semctl msgget msgsnd msgrcv msgctl mq_open mq_unlink
    mq_timedsend mq_timedreceive mq_notify mq_getsetattr`,
  system: 'uname sysinfo getrandom',
};

const ALLOWED_BY_CAPABILITY: Readonly<Partial<Record<string, string>>> = {
  SYS_ADMIN: `clone clone3 unshare setns mount umount2 pivot_root fsopen fsconfig fsmount fspick open_tree move_mount
    mount_setattr sethostname setdomainname quotactl fanotify_init fanotify_mark bpf perf_event_open`,
  SYS_BOOT: 'reboot',
  SYS_MODULE: 'init_module finit_module delete_module',
  SYS_NICE: 'move_pages migrate_pages',
  SYS_PACCT: 'acct',
  SYS_PTRACE: 'kcmp pidfd_getfd process_madvise',
  SYS_RAWIO: 'ioperm iopl',
  SYS_TIME: 'settimeofday clock_settime',
  SYS_TTY_CONFIG: 'vhangup',
  SYSLOG: 'syslog',
  DAC_READ_SEARCH: 'open_by_handle_at',
};

/** The `clone` flags that create namespaces: CLONE_NEWNS, and CLONE_NEWCGROUP to CLONE_NEWNET. */
const NAMESPACE_FLAGS = 0x7e020000;
/** AF_UNIX, AF_INET, AF_INET6, AF_NETLINK, and AF_PACKET, which needs NET_RAW too. */
const SOCKET_FAMILIES = [1, 2, 10, 16, 17];
/** The allowed arguments of `personality`: PER_LINUX and PER_LINUX32, each also with UNAME26, and the query value. */
const PERSONALITIES = [0, 8, 0x20000, 0x20008, 0xffffffff];

/** Returns the OCI configuration's `linux.seccomp`, for the host's own architecture. */
export function seccompProfile(capabilities: readonly string[], refusesSetId: boolean): object {
  const lists = [
    ...Object.values(ALLOWED),
    ...capabilities.flatMap((name) => ALLOWED_BY_CAPABILITY[name] ?? []),
  ];
  const action = 'SCMP_ACT_ALLOW';
  const when = (name: string, test: object): object => ({
    names: [name],
    action,
    args: [{ index: 0, ...test }],
  });
  const cloning = [
    when('clone', { op: 'SCMP_CMP_MASKED_EQ', value: NAMESPACE_FLAGS, valueTwo: 0 }),
    // A filter cannot read the flags of clone3. After ENOSYS, the C library falls back to clone.
    { names: ['clone3'], action: 'SCMP_ACT_ERRNO', errnoRet: constants.errno.ENOSYS },
  ];
  const narrowed = refusesSetId ? SET_ID_RULES : [];
  const names = lists
    .flatMap((list) => list.split(/\s+/))
    .filter((name) => !narrowed.some((rule) => rule.names.includes(name)));
  return {
    defaultAction: 'SCMP_ACT_ERRNO',
    syscalls: [
      { names, action },
      ...narrowed,
      ...SOCKET_FAMILIES.map((value) => when('socket', { op: 'SCMP_CMP_EQ', value })),
      ...PERSONALITIES.map((value) => when('personality', { op: 'SCMP_CMP_EQ', value })),
      ...(capabilities.includes('SYS_ADMIN') ? [] : cloning),
    ],
  };
}
