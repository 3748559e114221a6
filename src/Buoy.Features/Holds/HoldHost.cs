using System.Globalization;
using System.Text;
using Buoy.Cluster.Parts;
using Buoy.Control;
using Buoy.Features.Clocks;
using Buoy.Features.Clocks.Agreement;
using Buoy.Replication;

namespace Buoy.Features.Holds;

/// <summary>
/// Writes pauses and blocks into the daemons' journal, and reports them. The journal stores and replicates them, and
/// the balancers get them from there (pair.md, "Pauses and blocks").
/// </summary>
internal sealed class HoldHost : IDaemonPart
{
    private const int ShownBlocks = 5;

    private readonly DaemonContext _daemon;
    private readonly ReplicaHub _hub;
    private readonly ClockHost _clock;
    private readonly PausedSites _sites;
    private readonly BlockList _blocks = new();
    private readonly SortedDictionary<string, SitePause> _pauses = new(StringComparer.Ordinal);

    /// <summary>The report is read several times a second, and its list takes a pass over all blocks.</summary>
    private (List<BlockedNetwork> Blocks, int Count)? _latest;

    /// <summary>The stamp of the first block that this node has dated by a clock that may still be corrected.</summary>
    private long? _firstUnsettled;

    /// <summary>The same for pauses: their keys, and the stamps of this node's entries.</summary>
    private readonly Dictionary<string, long> _unsettledPauses = [];

    /// <param name="hub">Its journal must have been read from the disk.</param>
    public HoldHost(DaemonContext daemon, ReplicaHub hub, ClockHost clock, PausedSites sites)
    {
        _clock = clock;
        clock.Jumped += MoveEnds;
        clock.Ticked += ForgetSettled;
        _daemon = daemon;
        _hub = hub;
        _sites = sites;
        ClientHolds.EntriesIn(hub).ToList().ForEach(Take);
        hub.Received += (_, frame) =>
        {
            if (ClientHolds.IsEntry(frame))
            {
                Take(frame);
            }
        };
    }

    private long Now => _clock.Current.Seconds;

    private Journal Stored => _hub[ReplicaHub.ClusterScope];

    public MembershipReport Report(MembershipReport report)
    {
        long now = Now;
        int count = _blocks.Count(now);
        if (_latest is not { } latest || latest.Count != count)
        {
            var newest = _blocks.Active(now).OrderByDescending(static block => block.Stamp).Take(ShownBlocks);
            latest = ([.. newest.Select(static b => new BlockedNetwork($"{b.Network}", TimeOf(b.Until)))], count);
            _latest = latest;
        }

        return report with { Holds = new(_sites.InForce, count, latest.Blocks) };
    }

    public bool Serve(long id, ControlRequest request)
    {
        if (request.Command is not (HoldCommand.Pause or HoldCommand.Resume or HoldCommand.Block
            or HoldCommand.ListBlocks))
        {
            return false;
        }

        try
        {
            if (request.Command == HoldCommand.ListBlocks)
            {
                _daemon.Respond(id, new(ControlStatus.Ok, ListBlocks(request)));
                return true;
            }

            EntriesOf(request).ForEach(_hub.Publish);
            _hub.Confirm(() => _daemon.Respond(id, new(ControlStatus.Ok)));
        }
        catch (Exception e) when (e is FormatException or OverflowException)
        {
            _daemon.Respond(id, new(ControlStatus.Error, "", e.Message));
        }

        return true;
    }

    private static DateTimeOffset TimeOf(long seconds) => DateTimeOffset.FromUnixTimeSeconds(seconds);

    private static PausedSite Describe(SitePause pause) =>
        new(pause.Name, pause.Until is { } until ? TimeOf(until) : null, pause.Backends);

    private static string Argument(ControlRequest request, string name) =>
        request.Arguments?.GetValueOrDefault(name) ?? "";

    private static uint Number(ControlRequest request, string name) =>
        uint.Parse(Argument(request, name), CultureInfo.InvariantCulture);

    private uint EndOf(ControlRequest request) =>
        (uint)(Now + Math.Min(Number(request, "seconds"), HoldInput.MaxSeconds));

    private void Take(Frame entry)
    {
        if (!ClientHolds.IsPause(entry))
        {
            _blocks.Take(entry);
            _latest = null;
            return;
        }

        _pauses.Remove(entry.Key);
        if (SitePause.Read(entry) is { } pause)
        {
            _pauses[entry.Key] = pause;
        }

        _sites.Replace(_pauses.Values.Select(Describe));
    }

    /// <summary>What was to last an hour still does so, although the clock has jumped since the command.</summary>
    private void MoveEnds(long seconds)
    {
        _latest = null;
        if (_firstUnsettled is { } first)
        {
            _blocks.Shift(_hub.Self, first, seconds, NextStamp).ForEach(_hub.Publish);
        }

        foreach (var (key, stamp) in _unsettledPauses.ToList())
        {
            if (Stored[key]?.Stamp == stamp && _pauses.GetValueOrDefault(key) is { Until: { } until } pause)
            {
                // The earliest possible stamp overrides no command that another node has got since.
                _unsettledPauses[key] = stamp + 1;
                _hub.Publish(new(FrameKind.Entry, key, stamp + 1, (pause with { Until = until + seconds }).ToBytes()));
            }
        }
    }

    private void ForgetSettled(ClusterClock clock)
    {
        if (clock.IsSettled)
        {
            _firstUnsettled = null;
            _unsettledPauses.Clear();
        }
    }

    private long NextStamp() => Stored.NextStamp(DateTimeOffset.UtcNow);

    private List<Frame> EntriesOf(ControlRequest request)
    {
        // An entry replaces this node's earlier one, which after the loss of its disk only the others have.
        if (_hub.IsCatchingUp)
        {
            throw new FormatException("a node has only just joined; try again");
        }

        if (request.Command == HoldCommand.Block)
        {
            return Block(request);
        }

        string name = HoldInput.SiteOf(Argument(request, "name"));
        byte[] body = request.Command == HoldCommand.Pause ? Pause(name, request).ToBytes() : [];

        // The earliest possible stamp drops the page of an ended pause, and no pause that another node has made since.
        long past = _clock.Current.SurelyPast;
        var ended = _pauses.Where(pause => !pause.Value.Holds(past))
            .Select(pause => new Frame(FrameKind.Entry, pause.Key, Stored[pause.Key]!.Stamp + 1));
        var entry = new Frame(FrameKind.Entry, SitePause.KeyOf(name), NextStamp(), body);
        _unsettledPauses[entry.Key] = entry.Stamp;
        return [.. ended, entry];
    }

    private SitePause Pause(string name, ControlRequest request)
    {
        if (_sites.InForce.Count(site => site.Name != name) >= SitePause.MaxPauses)
        {
            throw new FormatException($"at most {SitePause.MaxPauses} sites can be paused");
        }

        // A second command that only changes the time keeps the page. By then the site has had no backend for a while.
        var earlier = _pauses.GetValueOrDefault(SitePause.KeyOf(name)) is { } known && known.Holds(Now) ? known : null;
        byte[] page = request.Body is { } given ? Convert.FromBase64String(given) : earlier?.Page ?? PausePage.Usual;
        var backends = Argument(request, "backends").Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
        long? until = Argument(request, "seconds") == "" ? null : EndOf(request);
        return new(name, until, [.. backends.Union(earlier?.Backends ?? [])], page);
    }

    private List<Frame> Block(ControlRequest request)
    {
        var networks = (request.Body ?? "").Split('\n').Select(ClientNetwork.Parse).ToList();
        uint until = Number(request, "seconds") == 0 ? 0 : EndOf(request);
        long past = _clock.Current.SurelyPast;
        _firstUnsettled ??= NextStamp();
        return _blocks.Change(_hub.Self, networks, until, past, NextStamp);
    }

    /// <summary>One bucket at a time, because the text of all blocks would hold up the loop.</summary>
    private string ListBlocks(ControlRequest request)
    {
        var lines = new StringBuilder();
        foreach (var block in _blocks.ActiveIn((int)(Number(request, "bucket") % BlockList.Buckets), Now))
        {
            lines.Append(CultureInfo.InvariantCulture, $"{block.Network} {block.Until}\n");
        }

        return lines.ToString();
    }
}
