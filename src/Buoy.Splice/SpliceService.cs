using System.Net;
using Buoy.Linux;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Splice;

/// <summary>What the other nodes of a service must know.</summary>
public interface ISpliceJournal
{
    /// <summary>A connection goes on here, and could go on there. On the splicer's thread.</summary>
    void Begun(in SpliceRecord record);

    /// <summary>It is over.</summary>
    void Ended(in SpliceRecord record);
}

/// <summary>
/// Splices connections for the balancers of a node, which are processes of their own and have no rights: they offer
/// sockets over a <see cref="SpliceChannel"/>. A balancer that ends or is killed takes nothing with it.
/// </summary>
public sealed class SpliceService : ISpliceOwner, IDisposable
{
    private const int NonBlocking = 0x800;
    private readonly SpliceKernel _kernel;
    private readonly Splicer _splicer;
    private readonly Func<IPAddress, int> _linkTo;
    private readonly ISpliceJournal _journal;
    private readonly Dictionary<int, SpliceOutbox> _balancers = [];
    private readonly Dictionary<ulong, (int Channel, ulong Tag)> _tags = [];
    private readonly Dictionary<(int Channel, ulong Tag), ulong> _offers = [];
    private readonly byte[] _buffer = new byte[1 << 18];
    private SpliceFronts _fronts = SpliceFronts.None;
    private ulong _lastTag;

    /// <param name="kernel">The kernel's part; ours from now on.</param>
    /// <param name="linkTo">The interface through which an address is reached; 0: it is not reached.</param>
    /// <param name="journal">Who tells the other nodes.</param>
    public SpliceService(SpliceKernel kernel, Func<IPAddress, int> linkTo, ISpliceJournal journal)
    {
        (_kernel, _linkTo, _journal) = (kernel, linkTo, journal);
        _splicer = new Splicer(kernel, this);
    }

    /// <summary>
    /// A socket for a balancer that is about to be started; the caller closes it when the balancer has it.
    /// </summary>
    public int Connect()
    {
        var (ours, balancers) = DescriptorPassing.SocketPair(packets: true);
        _ = fcntl(ours, F_SETFL, NonBlocking);
        _ = fcntl(balancers, F_SETFL, NonBlocking);
        _splicer.Post(() =>
        {
            var outbox = _balancers[ours] = new SpliceOutbox(ours, room => _splicer.WatchRoom(ours, room));
            _splicer.Watch(ours, () => Hear(ours));
            foreach (var record in _splicer.Connections.All)
            {
                outbox.Send(PortOf(record, taken: true));
            }

            outbox.Send(new SpliceMessage(SpliceWord.Fronts, 0) { Fronts = _fronts });
        });
        return balancers;
    }

    /// <summary>Why this node could not continue another one's connections now; null: it could.</summary>
    public string? Lack { get; private set; }

    /// <summary>The addresses that are here now, and the ports that are this node's.</summary>
    public void Use(SpliceFronts fronts) => _splicer.Post(() =>
    {
        _fronts = fronts;
        TellAll(new SpliceMessage(SpliceWord.Fronts, 0) { Fronts = fronts });
    });

    /// <summary>Another node's connections: they go on here when their address is here.</summary>
    public void Keep(IReadOnlyList<SpliceRecord> records) => _splicer.Post(() =>
    {
        foreach (var record in records)
        {
            if (LinksOf(record) is { } links && _splicer.Connections.Put(record, links, MonotonicMs()))
            {
                TellAll(PortOf(record, taken: true));
            }
        }
    });

    /// <summary>They are over.</summary>
    public void Drop(IReadOnlyList<SpliceRecord> records) => _splicer.Post(() =>
    {
        foreach (var record in records)
        {
            if (!_splicer.Connections.Drop(record))
            {
                // That node took it for its own. It needs the record again, as a standby.
                _journal.Begun(record);
            }
        }
    });

    /// <summary>The address is here from now on: its connections go on, and those that slept are woken.</summary>
    public void Take(IPAddress front) => _splicer.Take(front);

    /// <summary>Another node has it.</summary>
    public void Give(IPAddress front) => _splicer.Give(front);

    /// <summary>Nobody has it: its connections end.</summary>
    public void Stop(IPAddress front) => _splicer.Stop(front);

    /// <summary>All that pass here, for a node that joins; on the splicer's thread.</summary>
    public void Tell(Action<IReadOnlyList<SpliceRecord>> joined) =>
        _splicer.Post(() => joined([.. _splicer.Connections.Ours]));

    /// <summary>Connections that have sockets still, that pass here without them, and that would go on here.</summary>
    public (int Offered, int Here, int Kept) Count
    {
        get
        {
            var (all, ours) = _splicer.Connections.Count;
            return (_splicer.Offered, ours, all - ours);
        }
    }

    /// <summary>
    /// By address: those that pass here, and those that would go on here; told on the splicer's thread.
    /// </summary>
    public void CountByAddress(Action<IReadOnlyDictionary<IPAddress, SpliceCensus>> counted) =>
        _splicer.Post(() => counted(CountByAddress()));

    /// <inheritdoc/>
    void ISpliceOwner.Spliced(in SpliceRecord record)
    {
        TellAll(PortOf(record, taken: true));
        _journal.Begun(record);
    }

    /// <inheritdoc/>
    void ISpliceOwner.Returned(in SpliceOffer offer, string reason)
    {
        bool told = Answer(new SpliceMessage(SpliceWord.Returned, offer.Tag)
        {
            ClientFd = offer.ClientFd, ServerFd = offer.ServerFd, Reason = reason,
            ForServer = offer.ForServer.ToArray(), ForClient = offer.ForClient.ToArray(),
            End = new SpliceEnd(offer.Taken.Client, offer.Taken.Server, default), Port = offer.Record.Source.Port,
        });
        if (!told)
        {
            // Nobody who could take them: they end as the balancer's other connections did.
            _ = close(offer.ClientFd);
            _ = close(offer.ServerFd);
        }
    }

    /// <inheritdoc/>
    void ISpliceOwner.Left(ulong tag, in SpliceRecord record, in SpliceEnd end) =>
        _ = Answer(new SpliceMessage(SpliceWord.Ended, tag) { End = end, Port = record.Source.Port });

    /// <inheritdoc/>
    void ISpliceOwner.Forgotten(in SpliceRecord record, bool passedHere)
    {
        if (passedHere)
        {
            _journal.Ended(record);
        }

        TellAll(PortOf(record, taken: false));
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _splicer.Dispose();
        foreach (var (channel, outbox) in _balancers)
        {
            outbox.Dispose();
            _ = close(channel);
        }

        _kernel.Dispose();
    }

    private Dictionary<IPAddress, SpliceCensus> CountByAddress()
    {
        var counts = new Dictionary<WireAddress, (int Ours, int Kept)>();
        foreach (var c in _splicer.Connections.Open)
        {
            var (ours, kept) = counts.GetValueOrDefault(c.Record.Front.Address);
            counts[c.Record.Front.Address] = c.IsOurs ? (ours + 1, kept) : (ours, kept + 1);
        }

        return counts.ToDictionary(static c => c.Key.Address, static c => new SpliceCensus(c.Value.Ours, c.Value.Kept, null));
    }

    private void Hear(int channel)
    {
        _balancers[channel].Flush();
        bool closed = false;
        while (!closed && SpliceChannel.Receive(channel, _buffer, out closed) is { } message)
        {
            switch (message.Word)
            {
                case SpliceWord.Offer:
                    Take(channel, message);
                    break;
                case SpliceWord.Close when _offers.TryGetValue((channel, message.Tag), out ulong tag):
                    _splicer.Close(tag);
                    break;
            }
        }

        if (closed)
        {
            _splicer.Forget(channel);
            _balancers[channel].Dispose();
            _ = _balancers.Remove(channel);
            _ = close(channel);
            foreach (var (offer, tag) in _offers.Where(o => o.Key.Channel == channel).ToList())
            {
                _ = _offers.Remove(offer);
                _ = _tags.Remove(tag);
            }
        }
    }

    private void Take(int channel, SpliceMessage m)
    {
        ulong tag = ++_lastTag;
        _tags[tag] = (channel, m.Tag);
        _offers[(channel, m.Tag)] = tag;
        var ends = TcpNumbers.EndsOf(m.ClientFd) is { } c && TcpNumbers.EndsOf(m.ServerFd) is { } s
            ? new SpliceRecord(Of(c.Remote), Of(c.Local), Of(s.Local), Of(s.Remote), default, default, default,
                default, m.IdleSeconds)
            : default;
        var offer = new SpliceOffer(m.ClientFd, m.ServerFd, ends, default, tag) { ForServer = m.ForServer,
            ForClient = m.ForClient };
        if (ends == default || LinksOf(ends) is not { } links)
        {
            ((ISpliceOwner)this).Returned(offer, "its ends are not known, or not reached through an interface");
            return;
        }

        _splicer.Begin(offer with { Links = links });
    }

    private Links? LinksOf(in SpliceRecord record)
    {
        int client = _linkTo(record.Client.Address.Address), server = _linkTo(record.Server.Address.Address);
        if (client <= 0 || server <= 0)
        {
            return null;
        }

        try
        {
            _kernel.Attach(client);
            _kernel.Attach(server);
            return new Links(client, server);
        }
        catch (LinuxException)
        {
            return null;
        }
    }

    /// <summary>The last word on an offer, under its balancer's own tag. False: that balancer is gone.</summary>
    private bool Answer(SpliceMessage message)
    {
        if (!_tags.Remove(message.Tag, out var offer))
        {
            return false;
        }

        _ = _offers.Remove(offer);
        _balancers[offer.Channel].Send(message with { Tag = offer.Tag });
        return true;
    }

    private void TellAll(SpliceMessage message)
    {
        foreach (var outbox in _balancers.Values)
        {
            outbox.Send(message);
        }
    }

    /// <summary>
    /// The kernel's own TCP thinks that a spliced connection's port is free: balancers must know better. Also of other
    /// nodes' ports, for the shares change when a node is added.
    /// </summary>
    private static SpliceMessage PortOf(in SpliceRecord record, bool taken) =>
        new(SpliceWord.Port, 0) { Port = record.Source.Port, IsTaken = taken };

    private static Endpoint Of(IPEndPoint e) => new(WireAddress.Of(e.Address), Flow.Wire((ushort)e.Port));
}
