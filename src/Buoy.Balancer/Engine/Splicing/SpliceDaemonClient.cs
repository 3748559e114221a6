using System.Globalization;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Streams;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;
using Buoy.Splice;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Splicing;

/// <summary>
/// The balancer's end of the channel to the node's daemon. The daemon has the kernel forward streams, and keeps them
/// alive when this process or the node fails (<see cref="Buoy.Splice"/>). Shared by all shards, with a thread of its
/// own.
/// </summary>
internal sealed unsafe class SpliceDaemonClient : IDisposable
{
    private const string Variable = "BUOY_SPLICE_FD";
    private const int FirstMessageMs = 250;
    private readonly Plane _plane;
    private readonly int _listener;
    private readonly EventLoop _loop = new();
    private readonly SpliceFindings _findings;
    private readonly Thread _thread;
    private readonly byte[] _buffer = new byte[SpliceChannel.BufferBytes];

    /// <summary>
    /// Shards send offers themselves. The lock keeps them from using a descriptor that was closed meanwhile.
    /// </summary>
    private readonly Lock _sending = new();
    private int _channel = -1;
    private SpliceOutbox? _outbox;
    private SpliceEntry[] _binds = [];

    /// <summary>
    /// Until when streams wait for the daemon to report its floating IPs. It is 0 after the report, or without a
    /// daemon.
    /// </summary>
    private long _firstReportDeadline;

    private SpliceDaemonClient(Plane plane, int listener)
    {
        _plane = plane;
        _listener = listener;
        Sources = new SpliceSources(plane.State, _loop);
        _findings = new SpliceFindings(plane.State.Config, Sources, _loop, message => _outbox?.Send(message));
        Sources.OnProbe(_findings.ReportSoon);
        _loop.Add(listener, PollEvents.Readable, _ => Accept());
        Accept();
        _firstReportDeadline = _channel >= 0 ? MonotonicMs() + FirstMessageMs : 0;
        _thread = Threads.Start("buoy-splice", _loop.Run, 256 << 10);
    }

    /// <summary>Chooses the source addresses from which streams connect to their servers.</summary>
    public SpliceSources Sources { get; }

    /// <summary>Returns a client if a daemon started this process. Returns null if streams cannot be spliced.</summary>
    public static SpliceDaemonClient? Open(Plane plane)
    {
        if (!int.TryParse(Environment.GetEnvironmentVariable(Variable), CultureInfo.InvariantCulture, out int fd)
            || fd <= 2)
        {
            return null;
        }

        if (ControlSocket.Adopt(fd) != 0)
        {
            return null;
        }

        if (plane.State.Config.Proxies.Any(static p => p is { HasBackend: true, Mode: ProxyMode.Tcp, Udp: null }))
        {
            return new SpliceDaemonClient(plane, fd);
        }

        _ = close(fd);
        return null;
    }

    /// <summary>
    /// Whether the stream should delay its connect for a moment, until it is known whether it can be spliced.
    /// </summary>
    public bool IsAboutToKnow(Stream* c, long now) => SpliceSources.IsPlain(c)
        && (now < Volatile.Read(ref _firstReportDeadline) || Sources.IsPending(c, now));

    /// <summary>
    /// Hands two sockets to the daemon; the caller then closes its own descriptors. Returns false if the stream stays
    /// in the balancer.
    /// </summary>
    public bool Offer(SpliceMessage offer)
    {
        if (!Sources.Ports.Reserve(offer.Path, offer.Ports.First))
        {
            return false;
        }

        lock (_sending)
        {
            if (_channel >= 0 && SpliceChannel.Send(_channel, offer) == 0)
            {
                return true;
            }
        }

        Sources.Ports.Free(offer.Path, offer.Ports.First);
        return false;
    }

    /// <summary>Sends a message to the daemon. May be called from any thread.</summary>
    public void Send(SpliceMessage message) => _loop.Post(() => _outbox?.Send(message));

    /// <summary>
    /// Reports to the daemon whether this balancer adopts the connections of its ports, or leaves them to the next
    /// balancer.
    /// </summary>
    public void Serve(bool serves) => _loop.Post(() =>
    {
        var config = _plane.State.Config;
        if (serves)
        {
            _binds =
            [
                .. config.Binds.Where(static b => b.EndPoint is not null)
                    .Where(b => config.Proxies[b.Proxy] is { Disabled: false, Mode: ProxyMode.Tcp })
                    .Select(static b => new SpliceEntry(WireAddress.Of(b.EndPoint!.Address), b.EndPoint.Port)),
            ];
        }
        else
        {
            _binds = [];
        }

        _outbox?.Send(new SpliceMessage(SpliceMessageKind.Serving) { Entries = _binds });
    });

    /// <inheritdoc/>
    public void Dispose()
    {
        Send(new SpliceMessage(SpliceMessageKind.Leaving));
        _loop.Post(_loop.Stop);
        _thread.Join();
        _loop.Dispose();
        _ = close(_channel);
        _ = close(_listener);
    }

    private void Accept()
    {
        while (true)
        {
            int fd = _loop.Accept(_listener);
            if (fd < 0)
            {
                break;
            }

            // The previous daemon's close may not have been read yet.
            ReceiveMessages();
            if (_channel >= 0)
            {
                _ = close(fd);
                continue;
            }

            _outbox = new SpliceOutbox(
                fd, room => _loop.Modify(fd, PollEvents.Readable | (room ? PollEvents.Writable : 0)));
            _loop.Add(fd, PollEvents.Readable, _ => ReceiveMessages());
            _outbox.Send(new SpliceMessage(SpliceMessageKind.Serving) { Entries = _binds });
            Sources.Ports.FreeAll();
            _channel = fd;
        }
    }

    private void ReceiveMessages()
    {
        bool closed = false;
        _outbox?.Flush();
        while (_channel >= 0 && SpliceChannel.Receive(_channel, _buffer, out closed) is { } message)
        {
            switch (message.Kind)
            {
                case SpliceMessageKind.Fronts:
                    Use(message.ReadFronts());
                    break;
                case SpliceMessageKind.Port when message.Flag:
                    _ = Sources.Ports.Reserve(message.Path, message.Ports.First);
                    break;
                case SpliceMessageKind.Port:
                    Sources.Ports.Free(message.Path, message.Ports.First);
                    break;
                case SpliceMessageKind.Census:
                    PostAll(new Command(CommandKind.SpliceCensus, Payload: new SpliceTally(this, _plane.State.Shards)));
                    break;
                case SpliceMessageKind.Adopt or SpliceMessageKind.Ended or SpliceMessageKind.Returned:
                    // Adopted streams carry no traffic here, so the first shard has them all.
                    int shard = (message.Tag & SpliceMessage.Adopted) != 0 ? 0 : SessionList.ShardOf((long)message.Tag);
                    _plane.Mailboxes.ElementAtOrDefault(shard)
                        ?.Post(new Command(CommandKind.Spliced, Payload: message));
                    break;
            }
        }

        if (closed)
        {
            Lose();
        }
    }

    /// <summary>
    /// Called when the daemon has closed the channel. The streams continue in the kernel, and the next daemon has them
    /// adopted again.
    /// </summary>
    private void Lose()
    {
        _loop.Remove(_channel);
        _outbox!.Dispose();
        _outbox = null;
        lock (_sending)
        {
            _ = close(_channel);
            _channel = -1;
        }

        Use(ProtectionScope.None);
        PostAll(new Command(CommandKind.SpliceLost));
    }

    private void Use(ProtectionScope fronts)
    {
        Sources.Use(fronts);
        _findings.ReportSoon();
        Volatile.Write(ref _firstReportDeadline, 0);
    }

    private void PostAll(in Command command)
    {
        foreach (var mailbox in _plane.Mailboxes)
        {
            mailbox.Post(command);
        }
    }
}

/// <summary>
/// Counts unprotected streams by address and reason. The last shard to add its counts sends the total to the daemon.
/// </summary>
internal sealed class SpliceTally(SpliceDaemonClient desk, int shards)
{
    private readonly List<SpliceEntry> _entries = [];
    private int _missing = shards;

    public void Add(Dictionary<(WireAddress Front, UnprotectedReason Reason), int> counts)
    {
        lock (_entries)
        {
            _entries.AddRange(counts.Select(static c => new SpliceEntry(c.Key.Front, c.Value, (int)c.Key.Reason)));
            if (--_missing == 0)
            {
                desk.Send(new SpliceMessage(SpliceMessageKind.Census) { Entries = [.. _entries] });
            }
        }
    }
}
