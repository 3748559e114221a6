using System.Buffers.Binary;
using Buoy.Balancer.Acme;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Tls;

namespace Buoy.Balancer.Tests.Fuzz;

/// <summary>
/// The first bytes of a TLS connection, for all fetches that read them and for a listener's choice of certificate. No
/// value depends on memory behind them, and one that was known from a part of them stays.
/// </summary>
internal sealed unsafe class HelloTarget : IFuzzTarget, IDisposable
{
    private static readonly byte[] Extensions = [0, 10, 11, 13, 16, 35, 43, 51];
    private readonly SampleExpression[] _passed = Fetches("req.ssl_", "res.ssl_");
    private readonly SampleExpression[] _ended = Fetches("ssl_fc_");
    private readonly SampleScope _scope = new() { Final = false };
    private readonly TlsShard _shard = new();
    private readonly ListenerTlsContext _entrance;

    public HelloTarget()
    {
        var (store, settings) = (new CertificateStore(), new TlsServerSettings { Curves = "X25519:P-256" });
        store.Add("a", new CertificateTexts(CertificateOrders.Temporary(["a.test"])));
        store.Add("b", new CertificateTexts(CertificateOrders.Temporary(["b.test"])));
        _entrance = new ListenerTlsContext(store, settings,
            [new(["a"], settings, []), new(["b"], settings with { Protocols = "h2" }, ["*.b.test", "!x.b.test"])],
            1, strict: true, null);
        Assert.True(_entrance.Renew(out _));
    }

    private static SampleExpression[] Fetches(params string[] prefixes) =>
    [
        .. SampleRegistry.AllFetches.Where(f => prefixes.Any(f.Name.StartsWith))
            .Select(f => SampleParser.Parse(f.Name, new SampleContext(), out _)!),
    ];

    public IEnumerable<byte[]> Examples()
    {
        foreach (string? name in new[] { null, "a.test", "W.b.test", "x.b.test" })
        {
            using var context = new TlsClientContext();
            context.SetCurves("X25519:P-256");
            using var client = new TlsClientSession(context, name, null, "\u0002h2\bhttp/1.1"u8);
            client.Handshake();
            yield return client.Take();
        }
    }

    /// <summary>Another extension comes first, and the lengths around it are right.</summary>
    public byte[] Grow(byte[] input, Random random)
    {
        if (TlsHello.Read(input, out var hello) != HelloResult.Found
            || !input.AsSpan().Overlaps(hello.Extensions, out int at))
        {
            return [22, 3, 1, (byte)(input.Length >> 8), (byte)input.Length, .. input];
        }

        byte[] list = random.GetItems<byte>([0, 0, 1, 2, 4, 10, 46, 97, 255], random.Next(12));
        byte[] added =
            [0, random.GetItems(Extensions, 1)[0], 0, (byte)(list.Length + 2), 0, (byte)list.Length, .. list];
        byte[] grown = [.. input[..at], .. added, .. input[at..]];
        foreach (int place in new[] { 3, 7, at - 2 })
        {
            int length = BinaryPrimitives.ReadUInt16BigEndian(grown.AsSpan(place)) + added.Length;
            BinaryPrimitives.WriteUInt16BigEndian(grown.AsSpan(place), (ushort)length);
        }

        return grown;
    }

    public void Check(byte[] input)
    {
        int cut = input.Length == 0 ? 0 : input.Length * input[^1] / 256;
        string[] whole = Passed(input), part = Passed(input[..cut]);
        Assert.True(part.Zip(whole).All(p => p.First == "" || p.First == p.Second), "a known value changed");

        using var connection = _scope.ClientTls = _entrance.Open(_shard);
        foreach (byte[] piece in new[] { input[..cut], input[cut..] })
        {
            piece.CopyTo(new Span<byte>(_shard.In, TlsShard.InSize));
            _shard.Fill(piece.Length);
            connection.KeepHello(Guarded.Copy(piece));
            Assert.True(connection.Handshake() != HandshakeState.Done, "a handshake ended without keys");
            _shard.Clear();
        }

        Assert.True(input.AsSpan().StartsWith(connection.Hello), "the kept hello is another");

        // An error log may ask for all of them of a handshake that failed.
        Array.ForEach(_ended, fetch => Values(fetch, 1));
    }

    private string[] Passed(byte[] input)
    {
        _scope.RequestBytes = _scope.ResponseBytes = Guarded.Pointer(input);
        _scope.RequestLength = _scope.ResponseLength = input.Length;
        return [.. _passed.Select(fetch => Values(fetch, input.Length))];
    }

    private string Values(SampleExpression fetch, int most)
    {
        var (values, sample) = (new List<string>(), default(Sample));
        _scope.Temporary.Reset();
        while ((values.Count == 0 || sample.Flags.HasFlag(SampleFlags.NotLast)) && fetch.Next(_scope, ref sample))
        {
            values.Add(sample.IsText ? Convert.ToHexString(sample.Bytes) : $"{sample.Integer}");
            Assert.True(values.Count <= most, "a fetch has no last value");
        }

        return string.Join(',', values);
    }

    public void Dispose()
    {
        _scope.Dispose();
        _shard.Dispose();
    }
}
