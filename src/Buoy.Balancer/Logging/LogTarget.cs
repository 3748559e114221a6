using System.Globalization;
using System.Net;
using Buoy.Balancer.Language;
using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Logging;

/// <summary>How this process identifies itself in the header of a log line.</summary>
/// <param name="Tag">The <c>log-tag</c>, such as "haproxy".</param>
/// <param name="HostName">The name from <c>log-send-hostname</c>, or null if it is not set.</param>
/// <param name="Pid">Our process id.</param>
public sealed record LogIdentity(string Tag, string? HostName, int Pid);

/// <summary>
/// One target of a <c>log</c> line (configuration manual 4.2). It connects once, before chroot, and keeps that
/// connection. Any thread may send to it, and sending never blocks.
/// </summary>
internal sealed class LogTarget(
    LogTargetConfig config, LogIdentity identity, LogRing? ring = null, LogDescriptor? descriptor = null) : IDisposable
{
    /// <summary>Lines are dropped when their target has accepted none for this long.</summary>
    public const int DropAfterMs = 100;

    /// <summary>How long a stopping process waits for a slow target.</summary>
    public const int StopMs = 2000;

    /// <summary>The minimum interval between attempts to reconnect a UDP target, in ms.</summary>
    private const long ReconnectEvery = 1000;

    private readonly Lock _connecting = new();
    private volatile int _fd = -1;
    private long _dropped;
    private long _nextConnect;
    private long _seen;
    private IPEndPoint? _located;

    /// <summary>The format of the target's lines: that of its ring if set, else that of the <c>log</c> line.</summary>
    public string Format => ring?.Config.Format is { Length: > 0 } own ? own : config.Format;

    public LogTargetConfig Config => config;

    /// <summary>The target's index among all targets.</summary>
    public int Index { get; init; }

    /// <summary>
    /// The number of bytes that are sent at once. It is kept small enough that a batch does not overwrite a ring's
    /// messages before its servers have read them.
    /// </summary>
    public int BatchSize => Math.Min(8192, ring?.Config.Size / 16 ?? int.MaxValue);

    public long Dropped => Volatile.Read(ref _dropped);

    /// <summary>
    /// Returns the file descriptor that an address names. The result is null for another kind of address, and negative
    /// for an invalid number.
    /// </summary>
    public static int? DescriptorOf(string address) => address switch
    {
        "stdout" => 1,
        "stderr" => 2,
        ['f', 'd', '@', .. var number] => int.TryParse(number, out int fd) ? fd : -1,
        _ => null,
    };

    /// <summary>For <c>backend@NAME</c>, the backend and a target for each of its servers.</summary>
    public (ILogBackend Backend, LogTarget[] Members)? Balanced { get; init; }

    /// <summary>
    /// Returns the current address of a backend's UDP server, which DNS and the runtime API can change.
    /// </summary>
    public Func<IPEndPoint?>? Locate { get; init; }

    /// <summary>
    /// Returns the target that receives the line. Returns null, and counts the line as dropped, if no server of the
    /// backend is up.
    /// </summary>
    public LogTarget? For(ReadOnlySpan<byte> line)
    {
        if (Balanced is not var (backend, members))
        {
            return this;
        }

        int chosen = backend.Choose(line);
        Interlocked.Add(ref _dropped, chosen < 0 ? 1 : 0);
        return chosen < 0 ? null : members[chosen];
    }

    /// <summary>
    /// Opens the target. Returns an error message if it can never work, or null. A target that is only unreachable is
    /// tried again later.
    /// </summary>
    public string? Connect()
    {
        string a = config.Address;
        if (ring is not null || Balanced is not null || a.StartsWith("ring@", StringComparison.Ordinal))
        {
            return null; // As in HAProxy, an undeclared ring is no error, and receives nothing.
        }

        if (DescriptorOf(a) is { } fd)
        {
            return fd < 0 ? $"'log' : '{a}' is not a descriptor." : null;
        }

        if (!IsUnix && Locate is null && EndPointOf(a) is null)
        {
            return $"'log' : '{a}' is not an address.";
        }

        _ = Open();
        return null;
    }

    /// <summary>
    /// Counts a message for this target, and returns true if the <c>sample</c> option lets it through.
    /// </summary>
    public bool Samples() =>
        config.Sampling is not { } sampling || sampling.Takes(Interlocked.Increment(ref _seen) - 1);

    /// <summary>
    /// Truncates a line to the target's length and appends a newline, except for a ring. The buffer must have one byte
    /// more than the line.
    /// </summary>
    public ReadOnlySpan<byte> Finish(Span<byte> buffer, int length)
    {
        if (ring is not null)
        {
            return buffer[..length].TrimEnd((byte)'\n');
        }

        if (config.Length > 1)
        {
            length = Math.Min(length, config.Length - 1);
        }

        buffer[length] = (byte)'\n';
        return buffer[..(length + 1)];
    }

    /// <summary>
    /// Sends lines, and removes those that are sent or dropped. Lines stay in the queue only if the socket's buffer is
    /// full.
    /// </summary>
    public void Send(LineQueue lines, long now)
    {
        if (ring is not null || descriptor is not null)
        {
            ring?.Write(lines);
            descriptor?.Write(lines);
            lines.RemoveFirst(lines.Count);
        }

        if (Locate?.Invoke() is { } present && !present.Equals(_located))
        {
            _ = Open();
        }

        while (lines.Count > 0)
        {
            int sent = SendSome(lines);

            // An ICMP error concerns an earlier datagram, not this one, so the send is retried on the same socket.
            if (sent == -ControlSocket.EConnRefused && !IsUnix)
            {
                sent = SendSome(lines);
            }

            if (sent is < 0 and not -ControlSocket.EAgain && Reconnect(now))
            {
                sent = SendSome(lines);
            }

            if (sent == -ControlSocket.EAgain)
            {
                return;
            }

            if (sent > 0)
            {
                lines.RemoveFirst(sent);
            }
            else
            {
                // One attempt to connect for each batch is enough.
                Drop(lines, IsUnix && sent is -ControlSocket.ENotConn or -ControlSocket.EConnRefused ? lines.Count : 1);
            }
        }
    }

    /// <summary>Drops the oldest lines, and counts them.</summary>
    public void Drop(LineQueue lines, int count)
    {
        Interlocked.Add(ref _dropped, count);
        lines.RemoveFirst(count);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (_fd >= 0)
        {
            ControlSocket.Close(_fd);
            _fd = -1;
        }
    }

    private bool IsUnix =>
        config.Address.StartsWith('/') || config.Address.StartsWith("unix@", StringComparison.Ordinal);

    private int SendSome(LineQueue lines)
    {
        if (_fd < 0)
        {
            return -ControlSocket.ENotConn;
        }

        return Datagrams.Send(_fd, lines.Buffer, lines.Bounds);
    }

    private bool Reconnect(long now)
    {
        long due = Volatile.Read(ref _nextConnect);
        bool isDue = now >= due && Interlocked.CompareExchange(ref _nextConnect, now + ReconnectEvery, due) == due;
        return (IsUnix || isDue) && Open();
    }

    /// <summary>
    /// Connects a new socket. Inside a chroot a Unix socket's path is usually unreachable. The old socket is then kept,
    /// because a restarted syslogd may reuse it.
    /// </summary>
    private bool Open()
    {
        const int CloseOnExec = 0x80000;
        string a = config.Address;
        var to = Locate is null ? EndPointOf(a) : Locate();
        int fd = -1;
        if (IsUnix)
        {
            fd = ControlSocket.ConnectUnixDatagram(ByteText.ToSystem(a.StartsWith('/') ? a : a[5..]));
        }
        else if (to is not null)
        {
            fd = ControlSocket.ConnectUdp(to);
        }

        lock (_connecting)
        {
            if (fd >= 0)
            {
                _located = to;
            }

            if (_fd < 0)
            {
                _fd = fd;
            }
            else if (fd >= 0)
            {
                // Other threads may be sending, so the descriptor's number must never become free for a client's
                // connection.
                _ = DataSyscalls.dup3(fd, _fd, CloseOnExec);
                ControlSocket.Close(fd);
            }
        }

        return fd >= 0;
    }

    /// <summary>Writes the header that precedes the text in the target's format.</summary>
    /// <param name="tag">The section's log-tag, or null for the global one.</param>
    /// <param name="data">Structured data of rfc5424.</param>
    public void WriteHeader(ref LogText into, int level, DateTimeOffset at, string? tag, scoped ReadOnlySpan<byte> data)
    {
        string format = Format;
        if (format is not ("raw" or "iso"))
        {
            into.Add((byte)'<');
            into.Add(Math.Max(level, config.MinLevel) + (format is "short" or "timed" ? 0 : config.Facility * 8));
            into.Add((byte)'>');
        }

        switch (format)
        {
            case "short" or "priority" or "raw":
                break;
            case "timed" or "iso":
                WriteIso(ref into, at);
                break;
            case "rfc5424":
                into.Add("1 "u8);
                WriteIso(ref into, at);
                into.AddValue(LogFlags.None, identity.HostName ?? "-", " "u8);
                into.AddValue(LogFlags.None, tag ?? identity.Tag, " "u8);
                into.Add(identity.Pid);
                into.Add(" - "u8);
                into.Add(data);
                into.Add((byte)' ');
                break;
            default:
                into.Add(LogDate.Of(at, DateStyle.Bsd));
                into.Add(Host);
                into.Add(tag ?? identity.Tag);
                into.Add(Pid);
                break;
        }
    }

    /// <summary>
    /// The host field of the header. The rfc3164 format has a host name, and the local format has none. The default
    /// format is local, or rfc3164 with <c>log-send-hostname</c> (configuration manual 3.1 "log").
    /// </summary>
    private byte[] Host => field ??= ByteText.Bytes(Format switch
    {
        "local" => " ",
        "rfc3164" => $" {identity.HostName ?? (ring is null ? HostName.Full : "localhost")} ",
        _ => identity.HostName is { } h ? $" {h} " : " ",
    });

    private byte[] Pid => field ??= ByteText.Bytes($"[{identity.Pid}]: ");

    private static void WriteIso(ref LogText into, DateTimeOffset at)
    {
        into.Add(LogDate.Of(at, DateStyle.Iso));
        into.Add((byte)'.');
        into.AddPadded(at.UtcTicks % TimeSpan.TicksPerSecond / TimeSpan.TicksPerMicrosecond, 6);
        into.Add(LogDate.Of(at, DateStyle.Zone));
        into.Add((byte)' ');
    }

    internal static string Iso(DateTimeOffset at) =>
        LocalTime.At(at).ToString("yyyy-MM-ddTHH:mm:ss.ffffffzzz", CultureInfo.InvariantCulture);

    private static IPEndPoint? EndPointOf(string address)
    {
        string a = address;
        foreach (string p in (string[])["udp@", "ipv4@", "ipv6@"])
        {
            if (a.StartsWith(p, StringComparison.Ordinal))
            {
                a = a[p.Length..];
            }
        }

        int colon = a.LastIndexOf(':');
        if (IPAddress.TryParse(a, out var alone) && (colon < 0 || a.StartsWith('[')))
        {
            return new IPEndPoint(alone, 514);
        }

        if (colon > 0 && IPAddress.TryParse(a.AsSpan(0, colon), out var ip)
            && ushort.TryParse(a.AsSpan(colon + 1), out ushort port))
        {
            return new IPEndPoint(ip, port);
        }

        return null;
    }
}
