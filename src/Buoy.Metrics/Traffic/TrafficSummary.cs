namespace Buoy.Metrics.Traffic;

/// <summary>The numbers are stored, so none ever changes.</summary>
public enum SubjectKind : byte
{
    All,
    Site,
    Backend,
    Server,
}

/// <param name="Name">A server's is BACKEND/SERVER.</param>
public readonly record struct TrafficSubject(SubjectKind Kind, string Name)
{
    public static TrafficSubject All { get; } = new(SubjectKind.All, "");

    /// <summary>The site of TCP connections, and of requests for a host that the configuration does not name.</summary>
    public static string SiteOfFrontend(string frontend) => $"frontend {frontend}";

    /// <summary>No host name has a blank.</summary>
    public static bool IsSiteOfFrontend(string site) => site.Contains(' ');
}

/// <summary>Where and how requests have ended. Backend and server are empty if none was chosen.</summary>
/// <param name="Server">As BACKEND/SERVER.</param>
/// <param name="Status">0 if there was no response.</param>
public readonly record struct RequestEnd(
    string Site, string Backend, string Server, RequestOutcome Outcome, short Status)
{
    public bool IsOfFrontend => TrafficSubject.IsSiteOfFrontend(Site);

    public bool Concerns(TrafficSubject subject) => subject.Kind switch
    {
        SubjectKind.Site => Site == subject.Name,
        SubjectKind.Backend => Backend == subject.Name,
        SubjectKind.Server => Server == subject.Name,
        _ => true,
    };

    internal static RequestEnd Read(BinaryReader r) =>
        new(r.ReadString(), r.ReadString(), r.ReadString(), (RequestOutcome)r.ReadByte(), r.ReadInt16());

    internal void Write(BinaryWriter w)
    {
        w.Write(Site);
        w.Write(Backend);
        w.Write(Server);
        w.Write((byte)Outcome);
        w.Write(Status);
    }
}

/// <param name="Example">The method and the path's first segment of one such request. Empty in TCP mode.</param>
public readonly record struct FailureCount(long Count, string Example);

/// <summary>What clients have got in some period. The summaries of periods and of nodes add up.</summary>
public sealed class TrafficSummary
{
    /// <summary>Further kinds are counted without their site, backend and server.</summary>
    private const int MaxFailureKinds = 1000;

    public Dictionary<TrafficSubject, TrafficCounts> Counts { get; } = [];

    public Dictionary<RequestEnd, FailureCount> Failures { get; } = [];

    /// <summary>The minutes in which a site or a backend has failed many of its clients.</summary>
    public Dictionary<TrafficSubject, TimeRanges> Incidents { get; } = [];

    /// <summary>The times in which some node was serving.</summary>
    public TimeRanges Served { get; } = new();

    public TrafficCounts this[TrafficSubject subject] =>
        Counts.TryGetValue(subject, out var counts) ? counts : Counts[subject] = new();

    public TimeRanges IncidentsOf(TrafficSubject subject) =>
        Incidents.TryGetValue(subject, out var ranges) ? ranges : Incidents[subject] = new();

    public void Add(RequestEnd kind, FailureCount more)
    {
        if (Failures.Count >= MaxFailureKinds && !Failures.ContainsKey(kind))
        {
            kind = new("", "", "", kind.Outcome, 0);
        }

        var known = Failures.GetValueOrDefault(kind, more with { Count = 0 });
        Failures[kind] = known with { Count = known.Count + more.Count };
    }

    /// <summary>Adds the counts and the failures of another summary.</summary>
    public void AddCountsOf(TrafficSummary other)
    {
        foreach (var (subject, counts) in other.Counts)
        {
            this[subject].Add(counts);
        }

        foreach (var (kind, count) in other.Failures)
        {
            Add(kind, count);
        }
    }

    /// <summary>Writes all but the servers' counts. formats.md, "Traffic", has the format.</summary>
    public void WriteTotals(BinaryWriter w)
    {
        var totals = Counts.Where(static row => row.Key.Kind != SubjectKind.Server);
        WriteCounts(w, [.. totals.OrderBy(static row => row.Key.Kind)]);
        w.Write7BitEncodedInt(Failures.Count);
        foreach (var (kind, failure) in Failures)
        {
            kind.Write(w);
            w.Write7BitEncodedInt64(failure.Count);
            w.Write(failure.Example);
        }

        w.Write7BitEncodedInt(Incidents.Count);
        foreach (var (subject, ranges) in Incidents)
        {
            WriteSubject(w, subject);
            ranges.Write(w);
        }

        Served.Write(w);
    }

    public void WriteServers(BinaryWriter w) =>
        WriteCounts(w, [.. Counts.Where(static row => row.Key.Kind == SubjectKind.Server)]);

    /// <summary>Adds what <see cref="WriteTotals"/> has written.</summary>
    /// <param name="wants">Chooses the counts. Null takes all.</param>
    public void ReadTotals(BinaryReader r, Predicate<TrafficSubject>? wants = null)
    {
        ReadCounts(r, wants);
        for (int left = r.Read7BitEncodedInt(); left > 0; left--)
        {
            Add(RequestEnd.Read(r), new(r.Read7BitEncodedInt64(), r.ReadString()));
        }

        for (int left = r.Read7BitEncodedInt(); left > 0; left--)
        {
            IncidentsOf(ReadSubject(r)).Read(r);
        }

        Served.Read(r);
    }

    /// <summary>Adds what <see cref="WriteServers"/> has written.</summary>
    public void ReadCounts(BinaryReader r, Predicate<TrafficSubject>? wants = null)
    {
        for (int left = r.Read7BitEncodedInt(); left > 0; left--)
        {
            var subject = ReadSubject(r);
            TrafficCounts.Read(r, wants?.Invoke(subject) == false ? null : this[subject]);
        }
    }

    /// <summary>Adds one subject's counts from the totals, and reads no further than those.</summary>
    public static void ReadOne(BinaryReader r, TrafficSubject subject, TrafficCounts into)
    {
        bool isFound = false;
        for (int left = r.Read7BitEncodedInt(); left > 0 && !isFound; left--)
        {
            isFound = ReadSubject(r) == subject;
            TrafficCounts.Read(r, isFound ? into : null);
        }
    }

    private static TrafficSubject ReadSubject(BinaryReader r) => new((SubjectKind)r.ReadByte(), r.ReadString());

    private static void WriteSubject(BinaryWriter w, TrafficSubject subject)
    {
        w.Write((byte)subject.Kind);
        w.Write(subject.Name);
    }

    private static void WriteCounts(BinaryWriter w, List<KeyValuePair<TrafficSubject, TrafficCounts>> rows)
    {
        w.Write7BitEncodedInt(rows.Count);
        foreach (var (subject, counts) in rows)
        {
            WriteSubject(w, subject);
            counts.Write(w);
        }
    }
}
