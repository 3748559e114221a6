using Buoy.Balancer.Control.Cli;
using Buoy.Replication;

namespace Buoy.Balancer.Control.Replication;

/// <summary>Gives servers the states that the daemon's <see cref="HoldKeeper"/> has. Control thread only.</summary>
internal sealed class ServerHolds(ControlPlane plane, Journal journal, RuntimeDigests digests)
{
    private readonly Dictionary<string, ServerStateOverride> _out = [];

    /// <summary>The servers that this process has had a stored state for.</summary>
    private readonly HashSet<string> _known = [];

    public bool Has(ServerRuntime server) => _out.ContainsKey(server.FullName);

    public void Take(ServerStateOverride held)
    {
        if (!CliSet.FindServer(plane.Cli.Context(), held.Name, out var server, out _))
        {
            return;
        }

        // The daemon releases the server only after the commit's verdict, but that must judge the new line in service.
        if (!server.Config.Dynamic && held.IsEndedBy(server.Config.LineDigest))
        {
            held = held with { State = ServerStateOverride.Ready };
        }

        // A state file may date from before the server was released.
        bool mayBeRestored = _known.Add(held.Name)
            && plane.State.Config.SavedServers.ContainsKey((server.Backend.Config.Name, server.Config.Name));
        bool wasOut = _out.Remove(held.Name) || mayBeRestored;
        if (held.IsOut)
        {
            _out[held.Name] = held;
        }

        if (held.IsOut || wasOut)
        {
            Apply(held);
        }
    }

    public void ApplyAgain() => _out.Values.ToList().ForEach(Apply);

    private void Apply(ServerStateOverride held)
    {
        string key = Journal.KeyOf("server", held.Name, "state");
        var context = plane.Cli.Context();

        // Either drain or ready would end the maintenance that haproxy.cfg asks for.
        bool isEnabled = CliSet.FindServer(context, held.Name, out var server, out _) && !server.Config.Disabled;
        if (!isEnabled || IsOverruled(key, held))
        {
            return;
        }

        _ = CliCommands.RunHere(context, ["set", "server", held.Name, "state", held.State]);

        // The journal was run while this server was not in maintenance yet, so its counter had no effect.
        if (journal[Journal.KeyOf("server", held.Name, "health")] is { Body.IsEmpty: false } health
            && Change.Read(health.Key, health.Body).Words is ["_health", _, ServerChanges.Maintenance, _] words)
        {
            _ = ServerChanges.Learn(context, words, leads: false);
        }

        plane.Flush();
        digests.Note(key);
    }

    /// <summary>Whether a later command has set another state, which the daemon has yet to store.</summary>
    private bool IsOverruled(string key, ServerStateOverride held) => journal[key] is { Body.IsEmpty: false } entry
        && entry.Stamp > held.Stamp && Change.Read(key, entry.Body) is { Typed: not 0 } command
        && command.Words[^1] != held.State;
}
