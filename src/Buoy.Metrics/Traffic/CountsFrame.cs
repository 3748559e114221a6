namespace Buoy.Metrics.Traffic;

/// <summary>Requests of one client that have ended in the same way. They exist only in the memory of their node.
/// </summary>
/// <param name="Client">An IPv4 address, or a hash of an IPv6 network.</param>
/// <param name="Line">A digest of the server's line.</param>
/// <param name="Timeouts">A digest of its backend's time-outs.</param>
public readonly record struct ClientResult(RequestEnd What, uint Client, ulong Line, uint Timeouts, int Count)
{
    public OutcomeKind Kind => What.Outcome.Kind;
}

/// <summary>What a balancer has counted since its last report to its daemon.</summary>
public sealed class CountsFrame
{
    public TrafficSummary Summary { get; } = new();

    /// <summary>All requests until a limit of different results was reached.</summary>
    public List<ClientResult> Sample { get; } = [];

    /// <summary>For each kind of failure, its first few clients.</summary>
    public List<(RequestEnd Kind, uint Client)> FailedClients { get; } = [];

    public bool IsEmpty => Summary.Counts.Count == 0 && Sample.Count == 0;

    public static CountsFrame Read(ReadOnlyMemory<byte> body)
    {
        using var r = new BinaryReader(new MemoryStream(body.ToArray()));
        var frame = new CountsFrame();
        frame.Summary.ReadTotals(r);
        frame.Summary.ReadCounts(r);
        for (int left = r.ReadInt32(); left > 0; left--)
        {
            frame.Sample.Add(new(RequestEnd.Read(r), r.ReadUInt32(), r.ReadUInt64(), r.ReadUInt32(), r.ReadInt32()));
        }

        for (int left = r.ReadInt32(); left > 0; left--)
        {
            frame.FailedClients.Add((RequestEnd.Read(r), r.ReadUInt32()));
        }

        return frame;
    }

    public byte[] Write()
    {
        using var bytes = new MemoryStream();
        using var w = new BinaryWriter(bytes);
        Summary.WriteTotals(w);
        Summary.WriteServers(w);
        w.Write(Sample.Count);
        foreach (var result in Sample)
        {
            result.What.Write(w);
            w.Write(result.Client);
            w.Write(result.Line);
            w.Write(result.Timeouts);
            w.Write(result.Count);
        }

        w.Write(FailedClients.Count);
        foreach (var (kind, client) in FailedClients)
        {
            kind.Write(w);
            w.Write(client);
        }

        return bytes.ToArray();
    }
}
