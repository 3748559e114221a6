using Buoy.Balancer.Acme;
using Buoy.Tls;

namespace Buoy.Balancer.Tests.Engine;

/// <summary>An exception in a callback of OpenSSL fails one handshake, and not the process.</summary>
public sealed unsafe class TlsCallbackTests
{
    [Fact]
    public void Hello_WhoseCallbackThrows_FailsAndIsReported()
    {
        var (store, settings) = (new CertificateStore(), new TlsServerSettings());
        byte[] pem = CertificateOrders.Temporary(["a.test"]);
        store.Add("a", new CertificateTexts(pem));
        using var generator = CertificateGenerator.Read(pem, null);
        var listener = new ListenerTlsContext(store, settings, [new(["a"], settings, [])], 1, strict: false, null)
        {
            Generator = generator,
        };
        Assert.True(listener.Renew(out _));
        listener.Entries = [new(["deleted"], settings, [])];
        Exception? reported = null;
        CallbackFaults.Report = e => reported = e;

        using var context = new TlsClientContext();
        using var client = new TlsClientSession(context, "b.test", null, default);
        client.Handshake();
        byte[] hello = client.Take();
        using var shard = new TlsShard();
        using var connection = listener.Open(shard);
        hello.CopyTo(new Span<byte>(shard.In, TlsShard.InSize));
        shard.Fill(hello.Length);

        Assert.Equal(HandshakeState.Failed, connection.Handshake());
        Assert.IsType<KeyNotFoundException>(reported);
    }
}
