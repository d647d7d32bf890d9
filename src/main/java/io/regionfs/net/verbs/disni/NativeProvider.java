package io.regionfs.net.verbs.disni;

import com.ibm.disni.verbs.RdmaCm;
import com.ibm.disni.verbs.RdmaProvider;
import com.ibm.disni.verbs.RdmaVerbs;
import com.ibm.disni.verbs.impl.NativeDispatcher;
import com.ibm.disni.verbs.impl.RdmaProviderNat;
import io.regionfs.net.verbs.soft.DisniStandIns;
import io.regionfs.net.verbs.soft.ProviderSeat;
import java.io.IOException;
import java.lang.reflect.Field;

/**
 * DiSNI's native provider, for the fabric and for DaRPC. It corrects these errors of DiSNI's Java
 * code:
 *
 * <ul>
 *   <li>Destroyed identifiers are never forgotten.
 *   <li>Several threads change the map of identifiers without synchronisation.
 *   <li>Failed completions do not name their queue pair.
 * </ul>
 */
final class NativeProvider extends RdmaProvider {
  private final RdmaProviderNat original;
  private final RdmaCm connections;
  private final RdmaVerbs verbs;

  private NativeProvider() throws IOException, ReflectiveOperationException {
    original = new RdmaProviderNat();
    Field field = RdmaProviderNat.class.getDeclaredField("nativeDispatcher");
    field.setAccessible(true);
    NativeDispatcher library = (NativeDispatcher) field.get(original);
    connections = new NativeCm(library);
    verbs = new NativeCompletions(library);
  }

  /**
   * Makes DiSNI use this provider, unless it has one already.
   *
   * @throws LinkageError if there is no libdisni, or not the right one
   */
  @SuppressWarnings("LockOnNonEnclosingClassLiteral") // DiSNI sets its provider under this lock
  static void seat() throws IOException {
    synchronized (RdmaProvider.class) {
      if (ProviderSeat.provider() != null) {
        return;
      }
      try {
        DisniStandIns.define();
        ProviderSeat.take(new NativeProvider());
      } catch (ReflectiveOperationException e) {
        throw new IOException("this DiSNI hides its native functions", e);
      }
    }
  }

  @Override
  public RdmaCm openCm() {
    return connections;
  }

  @Override
  public RdmaVerbs openVerbs() {
    return verbs;
  }

  @Override
  public int getVersion() {
    return original.getVersion();
  }
}
