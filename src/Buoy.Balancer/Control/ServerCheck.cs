using System.Net;
using Buoy.Balancer.Health;
using Buoy.Http;
using Buoy.Linux;
using Buoy.Tls;

namespace Buoy.Balancer.Control;

/// <summary>The timers and the connection of one server's health check, or of its agent check.</summary>
internal sealed class ServerCheck(ServerRuntime server, bool agent)
{
    public ServerRuntime Server => server;
    public bool IsAgent => agent;
    public EventLoop.LoopTimer? Next { get; set; }
    public EventLoop.LoopTimer? Deadline { get; set; }

    /// <summary>When <see cref="Deadline"/> is due, ms.</summary>
    public long DeadlineAt { get; set; }
    public int Fd { get; set; } = -1;
    public PidFd? Process { get; set; }

    /// <summary>When it began, µs.</summary>
    public long Began { get; set; }
    public CheckRun? Run { get; set; }
    public bool Connected { get; set; }
    public bool Linger { get; set; }

    /// <summary>Nothing is sent or expected on this connection.</summary>
    public bool OnlyConnects { get; set; }
    public bool SendProxy { get; set; }

    /// <summary>null = the connection is not encrypted.</summary>
    public TlsClientSession? Tls { get; set; }

    /// <summary>What HTTP becomes on the connection; null = it stays HTTP/1.</summary>
    public ITranslatedExchange? Exchange { get; set; }

    /// <summary>The rule that it connected by; null = the server line.</summary>
    public CheckConnect? Rule { get; set; }

    /// <summary>The TLS handshake is under way.</summary>
    public bool Shaking { get; set; }

    /// <summary>What a SOCKS4 proxy is asked for; null = there is none on the way, or it has connected.</summary>
    public IPEndPoint? Target { get; set; }

    /// <summary>The proxy was asked.</summary>
    public bool Asked { get; set; }

    /// <summary>The other side sends no more.</summary>
    public bool Ended { get; set; }
    public byte[] Out { get; set; } = [];
    public int Sent { get; set; }

    /// <summary>The run waits to hear that <see cref="Out"/> is sent.</summary>
    public bool NotifySent { get; set; }
    public bool Under => Run is not null || Process is not null;
}
