using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Buoy.Balancer.Acme;
using Buoy.Tls;

namespace Buoy.Balancer.Tests.Engine;

/// <summary>A peer whose handshake is done, and who goes on with messages that bring no byte.</summary>
public sealed unsafe class TlsFloodTests
{
    [Theory]
    [InlineData(1, 2)]
    [InlineData(100, 2)]
    [InlineData(2000, -2)]
    public void KeyUpdates_AreTaken_UnlessTheyAreAFlood(int updates, int read)
    {
        var (store, settings) = (new CertificateStore(), new TlsServerSettings());
        store.Add("a", new CertificateTexts(CertificateOrders.Temporary(["a.test"])));
        var entrance = new ListenerTlsContext(store, settings, [new(["a"], settings, [])], 1, strict: false, null);
        Assert.True(entrance.Renew(out _));
        using var shard = new TlsShard();
        using var context = new TlsClientContext();
        using var client = new TlsClientSession(context, "a.test", null, default);
        using var server = entrance.Open(shard);
        for (var state = HandshakeState.Waiting; state != HandshakeState.Done; shard.Clear())
        {
            _ = client.Handshake();
            Deliver(client, shard);
            state = server.Handshake();
            Assert.NotEqual(HandshakeState.Failed, state);
            client.Put(shard.Out);
        }

        var update = (delegate* unmanaged<nint, int, int>)NativeLibrary.GetExport(
            NativeLibrary.Load("libssl.so.3"), "SSL_key_update");
        for (int i = 0; i < updates; i++)
        {
            Assert.Equal(1, update(Ssl(client), 0));
            Assert.Equal(HandshakeState.Done, client.Handshake());
        }

        Assert.True(client.Write("ok"u8));
        Deliver(client, shard);
        byte* clear = stackalloc byte[16];
        Assert.Equal(read, server.Read(clear, 16));
        Assert.Equal(read < 0, server.IsFlooded);
    }

    private static void Deliver(TlsClientSession client, TlsShard shard)
    {
        byte[] records = client.Take();
        records.CopyTo(new Span<byte>(shard.In, TlsShard.InSize));
        shard.Fill(records.Length);
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_ssl")]
    private static extern ref nint Ssl(TlsClientSession session);
}
