using Buoy.Control;
using Buoy.Linux;
using Buoy.Membership;

namespace Buoy.Cluster.Parts;

/// <summary>Gives the daemon's events to its parts, in the order of the list, and contains their faults.</summary>
internal sealed class PartList(EventLoop loop) : IDisposable
{
    private readonly List<IDaemonPart> _parts = [];
    private readonly Dictionary<RingMessageKind, IDaemonPart> _receivers = [];

    /// <summary>Leaves out nulls, which stand for parts that this daemon lacks.</summary>
    public void Add(IEnumerable<IDaemonPart?> parts)
    {
        foreach (var part in parts.OfType<IDaemonPart>())
        {
            _parts.Add(part);
            if (part.Kind is { } kind)
            {
                _receivers.Add(kind, part);
            }
        }
    }

    public void OnView(ClusterView view) => _parts.ForEach(part => Contain(part, () => part.OnView(view)));

    public void OnQuorum(bool quorate) => _parts.ForEach(part => part.OnQuorum(quorate));

    public void OnTurn() => _parts.ForEach(static part => part.OnTurn());

    public void OnConfiguration() => _parts.ForEach(static part => part.OnConfiguration());

    public void Listen() => _parts.ForEach(part => Contain(part, part.Listen));

    /// <summary>A message for a part that this daemon lacks is dropped.</summary>
    public void OnMessage(uint sender, ReadOnlySpan<byte> message)
    {
        if (!_receivers.TryGetValue((RingMessageKind)message[0], out var part))
        {
            return;
        }

        string? name = part.MessageFaultName;
        if (name is not null && loop.Faults?.IsOff(name) == true)
        {
            return;
        }

        try
        {
            part.OnMessage(sender, message);
        }
        catch (Exception e) when (name is not null && loop.Faults is { CanContain: true } faults)
        {
            faults.Note(name, e);
        }
    }

    /// <summary>Returns whether a part has taken the request.</summary>
    public bool Serve(long id, ControlRequest request) => _parts.Exists(part => part.Serve(id, request));

    public bool LacksFiles(string balancer) => _parts.Exists(part => part.LacksFiles(balancer));

    public ControlResponse Amend(long id, ControlResponse response) =>
        _parts.Aggregate(response, (amended, part) => part.Amend(id, amended));

    public MembershipReport Report(MembershipReport report)
    {
        _parts.ForEach(part => Contain(part, () => report = part.Report(report)));
        return report;
    }

    public FactsReport Report(FactsReport facts) => _parts.Aggregate(facts, static (known, part) => part.Report(known));

    public void Dispose()
    {
        foreach (var part in _parts.OfType<IDisposable>())
        {
            part.Dispose();
        }
    }

    private void Contain(IDaemonPart part, Action work)
    {
        if (part.FaultName is { } name)
        {
            _ = loop.Contain(name, work);
        }
        else
        {
            work();
        }
    }
}
