import java.lang.instrument.ClassFileTransformer;
import java.lang.instrument.Instrumentation;
import java.lang.instrument.UnmodifiableClassException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.UnknownHostException;
import java.security.ProtectionDomain;
import jdk.internal.org.objectweb.asm.ClassReader;
import jdk.internal.org.objectweb.asm.ClassVisitor;
import jdk.internal.org.objectweb.asm.ClassWriter;
import jdk.internal.org.objectweb.asm.MethodVisitor;
import jdk.internal.org.objectweb.asm.Opcodes;

/**
 * A Java agent that makes servers listen on one address. Hadoop has no setting for that in its
 * shuffle service or in MapReduce's application master, which even spells out "0.0.0.0". So this
 * changes the JDK's ServerSocketChannel.bind, and must be on the boot class path.
 */
public final class BindAddress implements ClassFileTransformer {
  private static InetAddress address;
  private boolean hasChangedBind;

  private BindAddress() {}

  /** A failure stops the JVM. */
  public static void premain(String host, Instrumentation jvm)
      throws ClassNotFoundException, UnknownHostException, UnmodifiableClassException {
    address = InetAddress.getByName(host);
    Class<?> channel = Class.forName("sun.nio.ch.ServerSocketChannelImpl");
    BindAddress agent = new BindAddress();
    jvm.addTransformer(agent, true);
    jvm.retransformClasses(channel);
    jvm.removeTransformer(agent);
    if (!agent.hasChangedBind) {
      throw new IllegalStateException(
          "this JDK cannot keep Hadoop on " + host + "; set javaHome to an OpenJDK 17");
    }
  }

  /** Bind calls this with its argument, and uses the result. */
  public static SocketAddress narrow(SocketAddress local) {
    if (local instanceof InetSocketAddress given && !given.isUnresolved()
        && given.getAddress().isAnyLocalAddress()) {
      return new InetSocketAddress(address, given.getPort());
    }
    return local;
  }

  @Override
  public byte[] transform(ClassLoader loader, String className, Class<?> retransformed,
      ProtectionDomain domain, byte[] bytes) {
    if (retransformed == null) {
      return null;
    }
    ClassWriter writer = new ClassWriter(0);
    new ClassReader(bytes).accept(new ClassVisitor(Opcodes.ASM8, writer) {
      @Override
      public MethodVisitor visitMethod(
          int access, String name, String type, String signature, String[] exceptions) {
        MethodVisitor method = super.visitMethod(access, name, type, signature, exceptions);
        boolean isBind = name.equals("bind") && type.startsWith("(Ljava/net/SocketAddress;I)");
        return isBind ? narrowing(method) : method;
      }
    }, 0);
    return writer.toByteArray();
  }

  private MethodVisitor narrowing(MethodVisitor bind) {
    return new MethodVisitor(Opcodes.ASM8, bind) {
      @Override
      public void visitCode() {
        super.visitCode();
        visitVarInsn(Opcodes.ALOAD, 1);
        visitMethodInsn(Opcodes.INVOKESTATIC, "BindAddress", "narrow",
            "(Ljava/net/SocketAddress;)Ljava/net/SocketAddress;", false);
        visitVarInsn(Opcodes.ASTORE, 1);
        hasChangedBind = true;
      }
    };
  }
}
