"""Runs kazoo's locks on command: scripted.py SERVERS. Each line of the input is "VERB RECIPE PATH", and runs in a thread of its
own. When it has finished, the program prints "done", the line and its result. A recipe and a path always name the same object."""
import functools
import sys
import threading

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException

zk = KazooClient(hosts=sys.argv[1], timeout=30)
RECIPES = {
    'Lock': zk.Lock,
    'PatternLock': functools.partial(zk.Lock, extra_lock_patterns=['-lock-']),
    'ReadLock': zk.ReadLock,
    'WriteLock': zk.WriteLock,
    'Election': lambda path: zk.Election(path).lock,
}
VERBS = {
    'try': lambda lock: lock.acquire(blocking=False),
    'acquire': lambda lock: lock.acquire(),
    'release': lambda lock: lock.release(),
    'contenders': lambda lock: ','.join(lock.contenders()),
}


@functools.lru_cache(maxsize=None)
def lock_of(recipe, path):
    return RECIPES[recipe](path)


def run(verb, recipe, path):
    try:
        result = VERBS[verb](lock_of(recipe, path))
    except KazooException as error:
        result = type(error).__name__
    sys.stdout.write(f'done {verb} {recipe} {path} {result}\n')
    sys.stdout.flush()


zk.start()
for line in sys.stdin:
    threading.Thread(target=run, args=line.split(), daemon=True).start()
