using Buoy.Balancer.Control.Cli;
using Buoy.Replication;

namespace Buoy.Balancer.Control.Replication;

/// <summary>Gives servers the states that the daemon keeps for <c>buoy server</c>. Control thread only.</summary>
internal sealed class ServerHolds(ControlPlane plane, Journal journal, RuntimeDigests digests)
{
    private readonly Dictionary<string, ServerStateOverride> _out = [];

    public bool Has(ServerRuntime server) => _out.ContainsKey(server.FullName);

    public void Take(ServerStateOverride held)
    {
        bool wasOut = _out.Remove(held.Name);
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
        plane.Flush();
        digests.Note(key);
    }

    /// <summary>
    /// Whether a later command on the socket has set another state. It counts until the next reload, as in HAProxy.
    /// </summary>
    private bool IsOverruled(string key, ServerStateOverride held) => journal[key] is { Body.IsEmpty: false } entry
        && entry.Stamp > held.Stamp && Change.Read(key, entry.Body) is { Typed: not 0 } command
        && command.Words[^1] != held.State;
}
