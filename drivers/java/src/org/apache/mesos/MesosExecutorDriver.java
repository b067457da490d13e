package org.apache.mesos;

import tepui.driver.executor.HttpExecutorDriver;

/** Replaces the class of this name in the Mesos jar, and needs no native library. */
public class MesosExecutorDriver extends HttpExecutorDriver {
  /** The driver finds its agent in the environment when it starts. */
  public MesosExecutorDriver(Executor executor) {
    super(executor);
  }
}
