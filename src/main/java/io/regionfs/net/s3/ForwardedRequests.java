package io.regionfs.net.s3;

import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import io.netty.handler.codec.http.HttpRequest;
import software.amazon.awssdk.http.SdkHttpRequest;

/**
 * Sends requests for {@code http://} to a proxy with their whole URL, as the AWS command line does.
 * The SDK would ask for a tunnel, which most proxies grant only to port 443.
 */
final class ForwardedRequests extends ChannelOutboundHandlerAdapter {
  /** Carries the signed Host header past the SDK, which sets that of the proxy. */
  private static final String SERVER = "X-Forwarded-Host";

  static void redirect(SdkHttpRequest.Builder request, Proxy proxy) {
    request.putHeader(SERVER, request.host() + (request.port() == 80 ? "" : ":" + request.port()));
    request.protocol(proxy.scheme()).host(proxy.host()).port(proxy.port());
    if (proxy.hasLogin()) {
      request.putHeader("Proxy-Authorization", proxy.authorization());
    }
  }

  @Override
  public void write(ChannelHandlerContext context, Object message, ChannelPromise done) {
    if (message instanceof HttpRequest request) {
      String server = request.headers().get(SERVER);
      request.setUri("http://" + server + request.uri());
      request.headers().remove(SERVER).set("Host", server);
    }
    var _ = context.write(message, done);
  }
}
