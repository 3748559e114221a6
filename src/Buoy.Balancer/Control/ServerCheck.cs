using System.Net;
using Buoy.Balancer.Health;
using Buoy.Http;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Tls;

namespace Buoy.Balancer.Control;

/// <summary>The timers and the connection of one server's health check, or of its agent check.</summary>
internal sealed class ServerCheck(ServerRuntime server, bool agent)
{
    private const int DefaultAgentInterval = 2000;

    public ServerRuntime Server => server;
    public bool IsAgent => agent;
    public AgentFile? File => agent ? server.Agent!.Config.File : null;
    public long Interval => agent ? server.Agent!.Config.Inter ?? DefaultAgentInterval : server.Config.Inter;
    public EventLoop.LoopTimer? Next { get; set; }
    public EventLoop.LoopTimer? Deadline { get; set; }

    /// <summary>When <see cref="Deadline"/> is due, ms.</summary>
    public long DeadlineAt { get; set; }
    public int Fd { get; set; } = -1;
    public PidFd? Process { get; set; }

    /// <summary>When the check began, in microseconds.</summary>
    public long Began { get; set; }
    public CheckRun? Run { get; set; }
    public bool Connected { get; set; }
    public bool Linger { get; set; }

    /// <summary>Whether nothing is sent or expected on this connection.</summary>
    public bool OnlyConnects { get; set; }
    public bool SendProxy { get; set; }

    /// <summary>The TLS session, or null if the connection is not encrypted.</summary>
    public TlsClientSession? Tls { get; set; }

    /// <summary>
    /// Translates the check's HTTP/1 into the connection's protocol. It is null if the connection uses HTTP/1.
    /// </summary>
    public ITranslatedExchange? Exchange { get; set; }

    /// <summary>The connect rule that opened the connection, or null if the server line's settings were used.</summary>
    public CheckConnect? Rule { get; set; }

    /// <summary>Whether the TLS handshake is in progress.</summary>
    public bool IsHandshaking { get; set; }

    /// <summary>
    /// The address that the SOCKS4 proxy is to connect to. It is null if there is no proxy, or once it has connected.
    /// </summary>
    public IPEndPoint? Target { get; set; }

    /// <summary>Whether the request has been sent to the SOCKS4 proxy.</summary>
    public bool Asked { get; set; }

    /// <summary>Whether the server has closed its side of the connection.</summary>
    public bool Ended { get; set; }
    public byte[] Out { get; set; } = [];
    public int Sent { get; set; }

    /// <summary>Whether <see cref="Run"/> is to be notified when <see cref="Out"/> has been sent.</summary>
    public bool NotifySent { get; set; }
    public bool IsRunning => Run is not null || Process is not null;
}
