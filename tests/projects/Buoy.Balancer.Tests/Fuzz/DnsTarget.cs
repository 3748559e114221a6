using Buoy.Balancer.Resolvers;

namespace Buoy.Balancer.Tests.Fuzz;

/// <summary>A name server's response, as a datagram and on a stream. Only what was asked for is believed.</summary>
internal sealed class DnsTarget : IFuzzTarget
{
    private const string Name = "a.test";

    private static readonly byte[][] Records =
    [
        Record(DnsType.A, [192, 0, 2, 1]), Record(DnsType.Aaaa, new byte[16]), Record(DnsType.Cname, [1, 98, 0xC0, 12]),
        Record(DnsType.Srv, [0, 1, 0, 1, 0, 80, 0xC0, 12]),
    ];

    public IEnumerable<byte[]> Examples() =>
        from type in Enum.GetValues<DnsType>()
        from record in Records
        let question = DnsMessage.Query(1, Name, type, 0)[12..]
        select (byte[])[0, 1, 0x81, 0x80, 0, 1, 0, 1, 0, 0, 0, 1, .. question, .. record];

    public byte[] Grow(byte[] input, Random random) => [.. input, .. Records[random.Next(Records.Length)]];

    public void Check(byte[] input)
    {
        var bytes = Guarded.Copy(input);
        foreach (var (type, size) in new[] { (DnsType.A, 4), (DnsType.Aaaa, 16), (DnsType.Srv, 0) })
        {
            var answer = DnsMessage.Read(bytes, Name, type);
            Assert.True(answer.Addresses.All(a => a.GetAddressBytes().Length == size), "an address of another type");
            Assert.True(answer.Services.All(static s => DnsMessage.IsName(s.Host)), "a host that cannot be asked for");
        }

        var frames = new DnsFrames();
        frames.Add(Guarded.Copy(DnsFrames.Frame(bytes)));
        frames.Add(bytes);
        Assert.True(frames.Take(out var first) && first.SequenceEqual(bytes));
        while (frames.Take(out var next))
        {
            Assert.True(DnsMessage.Id(next) is not null || !DnsMessage.IsFormatError(next));
        }
    }

    private static byte[] Record(DnsType type, byte[] data) =>
        [0xC0, 12, 0, (byte)type, 0, 1, 0, 0, 0, 9, 0, (byte)data.Length, .. data];
}
