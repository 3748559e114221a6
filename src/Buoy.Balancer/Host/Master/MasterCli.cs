using Buoy.Balancer.Configuration;
using Buoy.Balancer.Control.Cli;
using Buoy.Balancer.Language;
using Buoy.Balancer.Links;
using Buoy.Balancer.Loading;
using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Host.Master;

/// <summary>The master's socket of <c>-S</c> (management manual 9.4): its listener and its sessions.</summary>
internal sealed class MasterCli(EventLoop loop, MasterProcess master) : IDisposable
{
    /// <summary>The maximum number of concurrent sessions. Further ones wait in the backlog.</summary>
    private const int MaxSessions = 10;

    private readonly HashSet<MasterCliSession> _sessions = [];
    private int _fd = -1;
    private CliLevel _level;
    private bool _listening;

    /// <summary>
    /// The listening descriptor if it was inherited (<c>fd@N</c>), or null if this process opened it.
    /// </summary>
    public int? InheritedDescriptor { get; private set; }

    /// <summary>The level of new sessions.</summary>
    public CliLevel Level => _level;

    /// <summary>
    /// Opens <c>ADDRESS[,option…]</c>, with options as on a bind line. Returns an error message, or null.
    /// </summary>
    public string? Bind(string text)
    {
        var context = new LoadingContext(Environment.GetEnvironmentVariable) { Place = new SourcePlace("MASTER", 0) };
        string[] words = ByteText.FromSystem(text).Split(',');
        List<BindConfig> binds = [];
        if (context.Attempt(() => binds = context.Lines.Bind(
            LineKind.MasterSocket, "MASTER", words[0], ["level", "admin", .. words[1..]], "'-S'")) is { } problem)
        {
            return problem;
        }

        if (binds is not [var bind])
        {
            return $"expected one address but got '{words[0]}'";
        }

        _fd = ListenerSocket.Open(bind, CliServer.DefaultMaxSessions, out string error);
        _level = Enum.Parse<CliLevel>(bind.Level, ignoreCase: true);
        InheritedDescriptor = bind.Fd;
        return _fd < 0 ? error : null;
    }

    /// <summary>Begins to accept.</summary>
    public void Listen()
    {
        if (!_listening)
        {
            _listening = true;
            loop.Add(_fd, PollEvents.Readable, _ => Accept());
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (var s in _sessions.ToArray())
        {
            s.Close();
        }

        if (_fd >= 0)
        {
            loop.Remove(_fd);
            ControlSocket.Close(_fd);
        }
    }

    /// <summary>Called when a session has closed.</summary>
    internal void Closed(MasterCliSession session)
    {
        _sessions.Remove(session);
        Listen();
    }

    private void Accept()
    {
        while (_sessions.Count < MaxSessions)
        {
            int fd = loop.Accept(_fd);
            if (fd < 0)
            {
                return;
            }

            var s = new MasterCliSession(loop, master, this, fd);
            _sessions.Add(s);
            s.Begin();
        }

        _listening = false;
        loop.Remove(_fd);
    }
}
