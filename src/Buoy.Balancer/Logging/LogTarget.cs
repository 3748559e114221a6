using System.Globalization;
using System.Net;
using Buoy.Balancer.Language;
using Buoy.Linux;

namespace Buoy.Balancer.Logging;

/// <summary>Who we are in a line's header.</summary>
/// <param name="Tag">log-tag, "haproxy".</param>
/// <param name="HostName">Of <c>log-send-hostname</c>; null = lines carry none.</param>
/// <param name="Pid">Our process id.</param>
public sealed record LogIdentity(string Tag, string? HostName, int Pid);

/// <summary>
/// One target of a <c>log</c> line (configuration manual 4.2). It connects once, before chroot, and keeps that
/// connection. Any thread may send, and none waits.
/// </summary>
internal sealed class LogTarget(
    LogTargetConfig config, LogIdentity identity, LogRing? ring = null, LogDescriptor? descriptor = null) : IDisposable
{
    /// <summary>Lines are dropped when their target has taken none for so long.</summary>
    public const int DropAfterMs = 100;

    /// <summary>How long a stopping process waits for a slow target.</summary>
    public const int StopMs = 2000;

    /// <summary>A lost UDP target is connected anew at most this often, in ms.</summary>
    private const long ReconnectEvery = 1000;

    private readonly Lock _connecting = new();
    private volatile int _fd = -1;
    private long _dropped;
    private long _nextConnect;
    private long _seen;
    private IPEndPoint? _located;

    /// <summary>The format of its lines: its ring's own, or the log line's.</summary>
    public string Format => ring?.Config.Format is { Length: > 0 } own ? own : config.Format;

    /// <summary>The line of the configuration.</summary>
    public LogTargetConfig Config => config;

    /// <summary>Its place among all targets.</summary>
    public int Index { get; init; }

    /// <summary>Bytes that are sent at once. A batch must not flush a ring before its servers have read it.</summary>
    public int BatchSize => Math.Min(8192, ring?.Config.Size / 16 ?? int.MaxValue);

    public long Dropped => Volatile.Read(ref _dropped);

    /// <summary>The descriptor that an address names; null = it names none, negative = a wrong one.</summary>
    public static int? DescriptorOf(string address) => address switch
    {
        "stdout" => 1,
        "stderr" => 2,
        ['f', 'd', '@', .. var number] => int.TryParse(number, out int fd) ? fd : -1,
        _ => null,
    };

    /// <summary>A backend, with a target for each of its servers.</summary>
    public (ILogBackend Backend, LogTarget[] Members)? Balanced { get; init; }

    /// <summary>The present address of a backend's UDP server, which DNS and the runtime API change.</summary>
    public Func<IPEndPoint?>? Locate { get; init; }

    /// <summary>Where that line goes. Null if it is dropped, since no server is up.</summary>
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

    /// <summary>Opens the target. Null, or why it will never work; one that is merely not there is tried again
    /// later.</summary>
    public string? Connect()
    {
        string a = config.Address;
        if (ring is not null || Balanced is not null || a.StartsWith("ring@", StringComparison.Ordinal))
        {
            return null; // a ring nobody declared takes nothing, as in the original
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

    /// <summary>Is this message, the next one for this target, in its sample?</summary>
    public bool Samples() =>
        config.Sampling is not { } sampling || sampling.Takes(Interlocked.Increment(ref _seen) - 1);

    /// <summary>Cuts a line to the target's length and ends it. The buffer has one byte more than the line.</summary>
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

    /// <summary>Takes out what is sent or lost. What stays found the socket's buffer full.</summary>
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

            // An ICMP error for an earlier datagram says nothing about this one: once more on the same socket.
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

    /// <summary>Gives up the oldest lines, and counts them.</summary>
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

    /// <summary>Inside a chroot the path is usually out of reach: then the old socket is kept, a restarted syslogd may
    /// reuse it.</summary>
    private bool Open()
    {
        const int CloseOnExec = 0x80000;
        string a = config.Address;
        var to = Locate is null ? EndPointOf(a) : Locate();
        int fd = IsUnix ? ControlSocket.ConnectUnixDatagram(ByteText.ToSystem(a.StartsWith('/') ? a : a[5..]))
            : to is not null ? ControlSocket.ConnectUdp(to) : -1;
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
                // Other threads may be sending: the number must never be free for a client's connection.
                _ = DataSyscalls.dup3(fd, _fd, CloseOnExec);
                ControlSocket.Close(fd);
            }
        }

        return fd >= 0;
    }

    /// <summary>What precedes the text in the target's format.</summary>
    /// <param name="tag">log-tag of the section, null = the global one.</param>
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
    /// An rfc3164 header names the host, a local one does not; where no format is given it is local, or rfc3164 with
    /// <c>log-send-hostname</c> (configuration manual 3.1 "log").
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
