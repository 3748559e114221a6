using Buoy.Replication;

namespace Buoy.Agents.Balancer;

/// <summary>Builds the warnings for an operator about a reload whose files are valid.</summary>
public static class ReloadWarnings
{
    private const int MaxWarnings = 20, MaxNamed = 5;

    /// <summary>
    /// How many journal entries of one kind are read. This runs on the daemon's event loop, and a journal can have
    /// 100,000 entries.
    /// </summary>
    private const int MaxEntries = 10_000;

    private static readonly string[] Settings = ["server", "frontend", "maxconn", "rate-limit"];

    /// <summary>The kinds of journal entry whose commands can hold secrets, so only the object is named.</summary>
    private static readonly string[] Contents = ["cert", "ca-file", "crl-file", "crt-list", "list", "var"];

    /// <summary>
    /// Returns the warnings in a configuration check's output. Notices about a file are included, because the only such
    /// notice is for an expired certificate.
    /// </summary>
    public static List<string> OfCheck(IEnumerable<string> output) => Limited(MaxWarnings,
        from line in output
        let isAboutFiles = line.Contains(") : config : ", StringComparison.Ordinal)
        where line.StartsWith("[WARNING]", StringComparison.Ordinal)
            || (isAboutFiles && line.StartsWith("[NOTICE]", StringComparison.Ordinal))
        select StartupErrorParser.Plain(line), "more warnings, which haproxy -c prints");

    /// <summary>
    /// Returns warnings about ports and their features that the running balancer offers and the checked files do not.
    /// </summary>
    public static List<string> OfPorts(Inventory? running, IEnumerable<string> output)
    {
        string? line = output.FirstOrDefault(static l => l.StartsWith(PortSettings.Prefix, StringComparison.Ordinal));
        if (running is null || line is null || line == running.Ports)
        {
            return [];
        }

        var next = PortSettings.Read(line).ToLookup(static p => p.Port);
        return Limited(MaxNamed,
            from port in PortSettings.Read(running.Ports)
            let loss = port.LossIn([.. next[port.Port]])
            where loss is not null
            select $"port {port.Port} {loss}", "more ports change");
    }

    /// <summary>Names the servers that are out, and that the checked files bring back by another line.</summary>
    public static List<string> OfReturningServers(
        Inventory? running, IEnumerable<string> output, IEnumerable<ServerStateOverride> held)
    {
        var names = held.Select(static server => server.Name).ToHashSet();
        return Limited(MaxNamed,
            from line in running?.Servers ?? []
            where names.Contains(line.Name)
            let start = line.Start
            where output.FirstOrDefault(l => l.StartsWith(start, StringComparison.Ordinal)) is { } next
                && next != line.Text
            select $"{line.Name} was taken out, and a change of its line ends that. To take it out again: "
                + $"buoy server maint {line.Name}", "more servers come back");
    }

    /// <param name="held">The servers that stay out, however they were taken out.</param>
    public static List<string> OfState(Journal journal, params IEnumerable<ServerStateOverride> held)
    {
        var lasting = held.Select(static s => $"set server {s.Name} state {s.State}");
        var commands = from entry in Entries(Settings)
                       where JournalCommand.IsTyped(entry.Body.Span)
                       select Describe(JournalCommand.Read(entry.Body).Words);
        var objects = from entry in Entries(Contents)
                      select $"the changes of {entry.Key.Split(Journal.Separator, 3)[1]}";
        var all = Limited(MaxNamed, commands.OfType<string>().Except(lasting).Concat(objects), "more");
        if (all is [])
        {
            return [];
        }

        return [$"a reload forgets this runtime state, unless the files have it too: {string.Join("; ", all)}"];

        IEnumerable<Frame> Entries(string[] kinds) =>
            kinds.SelectMany(kind => journal.Below(Journal.KeyOf(kind)).Take(MaxEntries));
    }

    /// <summary>Returns null if the command only undoes what an earlier one has set.</summary>
    private static string? Describe(string[] words) => words switch
    {
        [.., "state", "ready"] or ["enable", ..] => null,
        ["_server", var id, var name, ..] => $"{(id == "0" ? "del" : "add")} server {name}",
        _ => string.Join(' ', words),
    };

    internal static List<string> Limited(int max, IEnumerable<string> lines, string more)
    {
        var all = lines.Distinct().ToList();
        return all.Count <= max ? all : [.. all[..max], $"{all.Count - max} {more}"];
    }
}
