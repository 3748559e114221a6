using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Control.Replication;
using Buoy.Balancer.Links;
using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Control.Cli;

/// <summary>What a connection may do (configuration manual 3.1, <c>stats socket … level</c>).</summary>
public enum CliLevel
{
    User,
    Operator,
    Admin,
}

/// <summary>The stats sockets: binds them, accepts, keeps the sessions.</summary>
public sealed class CliServer(EventLoop loop, ControlPlane plane) : IDisposable
{
    /// <summary>Sessions at once without <c>stats maxconn</c>; HAProxy's default.</summary>
    internal const int DefaultMaxSessions = 10;

    private readonly List<Listener> _listeners = [];
    private readonly HashSet<CliSession> _sessions = [];
    private bool _listening;
    private bool _paused;

    /// <summary>How long accepting pauses after a failed accept (no descriptors left), in ms.</summary>
    private const int RestAfterFailure = 100;

    private sealed record Listener(int Fd, BindConfig Config);

    /// <summary>
    /// Replicates the changes made by commands to the other nodes. It is null if no cluster runs this balancer.
    /// </summary>
    internal RuntimeReplica? Replica { get; private set; }

    /// <summary>The number of sessions since the process started.</summary>
    public long Taken { get; private set; }

    /// <summary>The number of listening sockets.</summary>
    public int Listeners => _listeners.Count;

    /// <summary>The sockets as <c>show cli sockets</c> names them, with their level.</summary>
    public IEnumerable<(string Name, string Level)> Sockets => _listeners.Select(l =>
        (l.Config.Text.StartsWith('/') ? "unix@" + l.Config.Text : l.Config.Text, l.Config.Level));

    /// <summary>Binds every <c>stats socket</c>. Returns an error message for each one that failed.</summary>
    public IReadOnlyList<string> Bind()
    {
        var errors = new List<string>();
        foreach (var c in plane.State.Config.Global.StatsSockets)
        {
            int fd = ListenerSocket.Open(c, DefaultMaxSessions, out string error);
            if (fd < 0)
            {
                errors.Add($"Binding [{c.Place}] for frontend GLOBAL: {error}");
                continue;
            }

            _ = ControlSocket.Adopt(fd);
            _listeners.Add(new Listener(fd, c));
        }

        return errors;
    }

    /// <summary>Begins to accept.</summary>
    public void Listen()
    {
        _listening = true;
        Resume();
    }

    /// <summary>Closes the listening sockets. Existing sessions continue.</summary>
    public void StopListening()
    {
        foreach (var l in _listeners)
        {
            loop.Remove(l.Fd);

            ControlSocket.Close(l.Fd);
        }

        _listeners.Clear();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        // The path stays: a successor may already have put its own socket there.
        StopListening();
        Replica?.Dispose();
        foreach (var s in _sessions.ToArray())
        {
            s.Close();
        }
    }

    /// <summary>
    /// Takes connections from the master over <paramref name="channel"/>; <paramref name="gone"/> is called when the
    /// master has closed it.
    /// </summary>
    public void AttachMaster(int channel, Action gone)
    {
        _ = ControlSocket.Adopt(channel);
        loop.Add(channel, PollEvents.Readable, events =>
        {
            if (MasterChannel.Accept(channel) is not { } connections)
            {
                loop.Remove(channel);
                ControlSocket.Close(channel);
                gone();
                return;
            }

            foreach (int fd in connections)
            {
                _ = ControlSocket.Adopt(fd);
                Start(new CliSession(loop, plane, fd, CliLevel.Admin) { Exposed = true });
            }
        });
    }

    /// <summary>
    /// Runs one command at the admin level for a caller that has no socket, such as the statistics page.
    /// </summary>
    public CliReply Run(string[] words) => CliCommands.Run(Context(), words);

    /// <summary>Creates an admin context for a command that does not come from a socket.</summary>
    internal CliContext Context(string? payload = null) =>
        new(plane, new CliSession(loop, plane, -1, CliLevel.Admin) { Payload = payload, Experimental = true });

    /// <summary>Starts replication over a socket that is connected to the cluster daemon.</summary>
    internal void Replicate(int fd) => (Replica ??= new RuntimeReplica(loop, plane)).Attach(fd);

    /// <summary>The rows of the statistics, with what was counted before a failover.</summary>
    internal IEnumerable<Stats.StatRow> Rows(bool details, ProxyRuntime? only = null, Stats.StatRow? spare = null) =>
        plane.Statistics.Rows(details, only, row: spare).Select(row => Replica?.Totals.Complete(row) ?? row);

    private void Start(CliSession s)
    {
        _sessions.Add(s);
        Taken++;
        s.Begin();
    }

    internal void Closed(CliSession s)
    {
        _sessions.Remove(s);
        if (_paused)
        {
            Resume();
        }
    }

    private void Resume()
    {
        _paused = false;
        if (!_listening)
        {
            return;
        }

        foreach (var l in _listeners)
        {
            loop.Remove(l.Fd);
            loop.Add(l.Fd, PollEvents.Readable, _ => Accept(l));
        }
    }

    /// <summary>
    /// Stops polling the listening sockets. They stay readable, so the event loop would otherwise spin.
    /// </summary>
    private void Pause()
    {
        _paused = true;
        foreach (var l in _listeners)
        {
            loop.Remove(l.Fd);
        }
    }

    private void Accept(Listener l)
    {
        int max = plane.State.Config.Global.StatsMaxConn ?? DefaultMaxSessions;
        while (_sessions.Count < max)
        {
            int fd = ControlSocket.Accept(l.Fd);
            if (fd < 0)
            {
                if (fd != -ControlSocket.EAgain)
                {
                    Pause();
                    loop.Schedule(RestAfterFailure, Resume);
                }

                return;
            }

            Start(new CliSession(loop, plane, fd, Enum.Parse<CliLevel>(l.Config.Level, ignoreCase: true))
            {
                Stream = new(fd, l.Config), Exposed = l.Config.ExposeListeners,
                SeverityOutput = l.Config.SeverityOutput,
                IsFromClusterSocket = l.Config.Text == plane.State.Config.ClusterSocket,
            });
        }

        Pause();
    }
}
