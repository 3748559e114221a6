using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Balancer.Trials;
using Buoy.Http;

namespace Buoy.Balancer.Engine.Trials;

/// <summary>The places at which a candidate's stream differs from a live one.</summary>
internal static unsafe class CandidateStreams
{
    /// <summary>A candidate has one client at a time, so more connections than these come from a loop.</summary>
    private const int MaxConnections = 40;

    /// <summary>Each request meets empty stick tables, or else a replay would trip a rate limit.</summary>
    public static void Accept(this CandidateTrace trace, ShardContext shard, Stream* c)
    {
        foreach (var table in shard.Plane.State.Tables.All.Where(static table => table.Used > 0))
        {
            table.ForEach(shard.Now, entry => table.Remove(entry.Key));
        }

        var frontend = shard.Config.Proxies[c->Frontend];
        bool inspects = frontend.Mode == ProxyMode.Http || frontend.Rules is { InspectDelay: > 0 };
        trace.Write(TraceKind.Frontend, frontend.Name, inspects ? "inspects" : "");
    }

    public static void Enter(this CandidateTrace trace, ShardContext shard, int index, Rules.StreamRules? rules)
    {
        if (rules is { Server: >= 0 } && shard.Config.Servers[rules.Server].IsLocal)
        {
            return;
        }

        var backend = shard.Config.Proxies[index];
        var servers = backend.Servers.Select(static server => server.UnixPath ?? $"{server.Host}:{server.Port}");
        trace.Write(TraceKind.Backend, backend.Name, string.Join(',', servers.Distinct().Order()));
    }

    /// <summary>A state file may enable a server that the configuration disables.</summary>
    public static void FindNoServer(this CandidateTrace trace, ProxyConfig backend)
    {
        if (backend.Servers.Count > 0)
        {
            trace.Caveat(Caveat.State);
        }

        trace.Write(TraceKind.NoServer);
    }

    /// <summary>
    /// Returns true if the stream ends here, where it would connect. It goes on to a service of this process, and to
    /// one of its own listeners.
    /// </summary>
    public static bool Ends(this CandidateTrace trace, ShardContext shard, Stream* c, ReadOnlySpan<byte> request)
    {
        var server = shard.Config.Servers[c->Server];
        if (server.IsLocal)
        {
            if (server.Name.StartsWith("<lua.", StringComparison.Ordinal))
            {
                trace.Caveat(Caveat.Lua);
            }

            return false;
        }

        if (!FrontendChains.IsOwnListener(shard.Config, server))
        {
            trace.Write(TraceKind.Server, c->Has(StreamFlags.Http) ? HeadersOf(new StoredHeaders(request)) : "");
            return true;
        }

        if (shard.Plane.ActiveConnections > MaxConnections)
        {
            trace.Write(TraceKind.Loop);
            return true;
        }

        // The live balancer may choose another server by its health, or connect from a source address.
        trace.Caveat(Caveat.State);
        return false;
    }

    private static string HeadersOf(StoredHeaders request)
    {
        List<string> lines = [$"{ByteText.Of(request.First)} {ByteText.Of(request.Second)}"];
        for (var fields = request.Fields; fields.Next(out var name, out var value);)
        {
            lines.Add($"{ByteText.Of(name)}: {ByteText.Of(value)}");
        }

        return string.Join('\n', lines);
    }
}
