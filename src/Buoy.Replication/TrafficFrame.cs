using System.Net;

namespace Buoy.Replication;

/// <summary>What became of the TCP clients of one address and port since the last report.</summary>
/// <param name="Connected">TCP streams that have reached a server. A one-way protocol gets no further.</param>
/// <param name="Answered">Requests with a response, also a rule's refusal, and TCP streams that got a byte.</param>
/// <param name="Failed">Streams that got no server, or no response from it.</param>
/// <param name="Silent">Clients that sent something, waited, and left without a byte.</param>
/// <param name="LastClient">The last accepted client's address: the exclusive or of its big-endian words.</param>
public readonly record struct ClientCounts(
    IPEndPoint At, int Accepted, int Connected, int Answered, int Failed, int Silent, uint LastClient)
{
    public RejectionCounts Rejections { get; init; }
}

/// <summary>
/// Counts the responses, and the clients that failed in a way that scanners do too: in the TLS handshake, at the PROXY
/// header, with an unreadable request, or because there is no backend. Each count comes with the address of its last
/// client.
/// </summary>
public readonly record struct RejectionCounts(int Served, uint LastServed, int Failed, uint LastFailed);

/// <summary>A backend without a server that is up.</summary>
/// <param name="IsMissed">Clients keep asking for it.</param>
public readonly record struct DownBackend(string Name, bool IsMissed)
{
    /// <summary>It has no servers at all, so another node would be no better.</summary>
    public bool IsEmpty { get; init; }
}

/// <summary>A port at which a limit on connections keeps the balancer from accepting.</summary>
/// <param name="Limit">The limit in words, such as "the global maxconn 100".</param>
public readonly record struct FullPort(int Port, string Limit);

/// <summary>The balancer's own limits that hold clients up now.</summary>
/// <param name="WithoutPorts">The backends for which a connect has found no free local port.</param>
/// <param name="Queueing">The backends whose requests wait, because the servers are at their maxconn.</param>
public sealed record ReachedLimits(
    IReadOnlyList<FullPort> Full, IReadOnlyList<string> WithoutPorts, IReadOnlyList<string> Queueing)
{
    public static ReachedLimits None { get; } = new([], [], []);

    public bool IsSameAs(ReachedLimits other) => Full.SequenceEqual(other.Full)
        && WithoutPorts.SequenceEqual(other.WithoutPorts) && Queueing.SequenceEqual(other.Queueing);
}

/// <summary>What a balancer reports to its daemon about its clients, once a second while anything changes.</summary>
/// <param name="Ports">The ports of the balancer's bind lines. Only the first frame has them.</param>
public sealed record TrafficFrame(
    IReadOnlyList<int> Ports, IReadOnlyList<ClientCounts> Counts, IReadOnlyList<DownBackend> Down)
{
    /// <summary>Those of <see cref="Ports"/> that lead to Kubernetes API servers.</summary>
    public IReadOnlyList<int> KubernetesPorts { get; init; } = [];

    public ReachedLimits Limits { get; init; } = ReachedLimits.None;

    public static TrafficFrame Read(ReadOnlyMemory<byte> body)
    {
        using var r = new BinaryReader(new MemoryStream(body.ToArray()));
        TrafficFrame frame = new(List(r.ReadInt32),
            List(() => new ClientCounts(IPEndPoint.Parse(r.ReadString()), r.ReadInt32(), r.ReadInt32(), r.ReadInt32(),
                r.ReadInt32(), r.ReadInt32(), r.ReadUInt32())),
            List(() => new DownBackend(r.ReadString(), r.ReadBoolean())));
        return frame with
        {
            Counts = [.. frame.Counts.Select(c =>
                c with { Rejections = new(r.ReadInt32(), r.ReadUInt32(), r.ReadInt32(), r.ReadUInt32()) })],
            Down = [.. frame.Down.Select(d => d with { IsEmpty = r.ReadBoolean() })],
            KubernetesPorts = List(r.ReadInt32),
            Limits = new(
                List(() => new FullPort(r.ReadInt32(), r.ReadString())), List(r.ReadString), List(r.ReadString)),
        };

        List<T> List<T>(Func<T> read) => [.. Enumerable.Range(0, r.ReadInt32()).Select(_ => read())];
    }

    public byte[] Write()
    {
        using var bytes = new MemoryStream();
        using var w = new BinaryWriter(bytes);
        w.Write(Ports.Count);
        Ports.ToList().ForEach(w.Write);
        w.Write(Counts.Count);
        foreach (var c in Counts)
        {
            w.Write(c.At.ToString());
            Array.ForEach([c.Accepted, c.Connected, c.Answered, c.Failed, c.Silent], w.Write);
            w.Write(c.LastClient);
        }

        w.Write(Down.Count);
        foreach (var backend in Down)
        {
            w.Write(backend.Name);
            w.Write(backend.IsMissed);
        }

        foreach (var rejections in Counts.Select(static c => c.Rejections))
        {
            w.Write(rejections.Served);
            w.Write(rejections.LastServed);
            w.Write(rejections.Failed);
            w.Write(rejections.LastFailed);
        }

        Down.ToList().ForEach(d => w.Write(d.IsEmpty));
        w.Write(KubernetesPorts.Count);
        KubernetesPorts.ToList().ForEach(w.Write);
        w.Write(Limits.Full.Count);
        foreach (var full in Limits.Full)
        {
            w.Write(full.Port);
            w.Write(full.Limit);
        }

        w.Write(Limits.WithoutPorts.Count);
        Limits.WithoutPorts.ToList().ForEach(w.Write);
        w.Write(Limits.Queueing.Count);
        Limits.Queueing.ToList().ForEach(w.Write);
        return bytes.ToArray();
    }
}
